"""python-redis-lock, with a lock for each user."""

import os

import redis
import redis_lock
from flask import Flask, request, session
from flask_session import Session

URL = "redis://" + os.environ["REDIS"]

app = Flask(__name__)
app.config.update(SESSION_TYPE="redis", SESSION_REDIS=redis.from_url(URL + "/0?socket_timeout=15&socket_connect_timeout=2"))
Session(app)
locks = redis.from_url(URL + "/1?socket_timeout=15&socket_connect_timeout=2")


@app.post("/login")
def login() -> str:
    session["name"] = request.form["name"]
    return session["name"]


@app.post("/<owner>/acquire")
def acquire(owner: str) -> str:
    return str(redis_lock.Lock(locks, session["name"], id=owner, expire=3600).acquire(blocking=False))


@app.post("/<owner>/release")
def release(owner: str) -> str:
    try:
        redis_lock.Lock(locks, session["name"], id=owner).release()
    except redis_lock.NotAcquired:
        return "False"
    return "True"


@app.post("/reset-all")
def reset_all() -> str:
    redis_lock.reset_all(locks)
    return ""


app.run(os.environ["HOST"], int(os.environ["PORT"]))
