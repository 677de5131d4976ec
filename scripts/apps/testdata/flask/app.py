"""Flask-Session and Flask-Limiter. The argument is the limiter's strategy."""

import os
import sys

import redis
from flask import Flask, abort, request, session
from flask_limiter import Limiter
from flask_session import Session

URL = "redis://" + os.environ["REDIS"]

app = Flask(__name__)
app.config.update(
    SESSION_TYPE="redis",
    SESSION_REDIS=redis.from_url(URL + "/0?socket_timeout=15&socket_connect_timeout=2"),
    RATELIMIT_STORAGE_URI=URL + "/1?socket_timeout=15&socket_connect_timeout=2",
    RATELIMIT_STRATEGY=sys.argv[1],
    RATELIMIT_HEADERS_ENABLED=True,
)
Session(app)
limiter = Limiter(lambda: session.get("name", "anonymous"), app=app)


@app.post("/login")
def login() -> str:
    session["name"] = request.form["name"]
    return session["name"]


@app.post("/logout")
def logout() -> str:
    session.clear()
    return ""


@app.post("/me")
def me() -> str:
    return str(session.get("name", ""))


@app.post("/limited")
@limiter.limit("10/hour")
def limited() -> str:
    return session.get("name") or abort(401)


app.run(os.environ["HOST"], int(os.environ["PORT"]))
