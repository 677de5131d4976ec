"""A WSGI application that counts a user's requests in their session, and names its version."""

import os
import time
from collections.abc import Callable
from contextlib import closing
from http.client import HTTPConnection
from pathlib import Path


def increment(session: str, key: str) -> bytes:
    """Retries as the language clients do: on a busy machine the owner may be late."""
    path = f"/v1/sessions/{session}/attributes/n/incr"
    while True:
        with closing(HTTPConnection(os.environ["AGENT"])) as agent:
            agent.request("POST", path, headers={"Idempotency-Key": key})
            response = agent.getresponse()
            if response.status not in (503, 504):
                return response.read()
        time.sleep(0.05)


def application(environ: dict[str, str], start_response: Callable[..., object]) -> list[bytes]:
    version = os.environ["VERSION"]
    session = environ.get("HTTP_RONDEL_SESSION")
    count = b""
    if environ["PATH_INFO"] == "/slow":  # runs until the test deletes the file
        hold = Path(os.environ["HOLD"])
        hold.touch()
        while hold.exists():
            time.sleep(0.01)
    elif session:
        count = increment(session, environ["HTTP_RONDEL_REQUEST_ID"])
    start_response("500 Broken" if version == "broken" else "200 OK", [("Version", version)])
    return [count]
