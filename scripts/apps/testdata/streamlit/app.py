"""A Streamlit application whose state is in the memory of one process."""

import os

import streamlit as st

st.session_state.clicks = st.session_state.get("clicks", 0) + st.button("Count")
upload = st.file_uploader("File")
st.text(f"at {os.environ['HOST']}: {st.session_state.clicks} clicks, {upload.size if upload else 0} bytes")
