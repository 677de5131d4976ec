"""Flask's sessions: `app.session_interface = RondelSessionInterface()`."""

from collections import UserDict
from collections.abc import Iterable
from contextlib import suppress
from functools import cached_property
from typing import Any

from flask.sessions import SessionInterface, SessionMixin, session_json_serializer

from .client import Client, Error
from .session import Ended, Session


class RondelSession(UserDict, SessionMixin):
    """The session of a request. It is read when it is used first; changes inside its values count too."""

    modified = False

    def __init__(self, stored):
        self.stored = stored

    @cached_property
    def data(self):
        return self.stored.read(touch=True)

    def clear(self) -> None:
        """Ends the session. What is stored after that begins a new one."""
        self.stored.delete()
        self.data = {}

    def rotate(self) -> None:
        """Gives the session a new id. Call this when a user logs in."""
        self.stored.rotate()

    def increment(self, name: str, by: float = 1) -> float:
        """Adds to a number, exactly once, and returns the result."""
        return self.stored.increment(self.data, name, by)

    def append(self, name: str, value: Any) -> None:
        """Appends to a list, exactly once. Values that other requests append are kept."""
        self.stored.append(self.data, name, value)


class RondelSessionInterface(SessionInterface):
    """Keeps sessions in Rondel. `addresses` are agents, as a list or separated by commas."""

    serializer = session_json_serializer

    def __init__(self, addresses: str | Iterable[str] | None = None, timeout: float = 10) -> None:
        self._client = Client(addresses, timeout)

    def open_session(self, app, request):
        cookie = request.cookies.get(self.get_cookie_name(app))
        lifetime = app.permanent_session_lifetime.total_seconds()
        group = f"flask:{self.get_cookie_name(app)}{self.get_cookie_path(app)}"
        return RondelSession(Session(self._client, request.headers, cookie, self.serializer, lifetime, group))

    def save_session(self, app, session, response):
        stored = session.stored
        stored.lifetime = app.permanent_session_lifetime.total_seconds()  # applications set it during a request
        if stored.has_cookie and app.config["SESSION_REFRESH_EACH_REQUEST"]:
            with suppress(Error):  # a page that does not use the session works without an agent
                len(session)  # it prolongs a permanent session too
        used = "data" in vars(session)
        if used:
            response.vary.add("Cookie")
            try:
                session.modified |= stored.write(session.data)
            except Ended:
                pass  # the user has logged out in another request
        if stored.proxied:
            if stored.reply:
                response.headers["Rondel-Session"] = stored.reply
            return
        cookie = {
            "key": self.get_cookie_name(app),
            "domain": self.get_cookie_domain(app),
            "path": self.get_cookie_path(app),
            "secure": self.get_cookie_secure(app),
            "httponly": self.get_cookie_httponly(app),
            "samesite": self.get_cookie_samesite(app),
        }
        if app.config.get("SESSION_COOKIE_PARTITIONED"):  # since Flask 3.1
            cookie["partitioned"] = True
        if stored.reply == "drop":
            response.delete_cookie(**cookie)
        elif stored.reply or used and stored.id and self.should_set_cookie(app, session):
            response.set_cookie(value=stored.id, expires=self.get_expiration_time(app, session), **cookie)
