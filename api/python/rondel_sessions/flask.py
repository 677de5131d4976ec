"""Flask's sessions: `app.session_interface = RondelSessionInterface()`."""

from collections import UserDict
from collections.abc import Iterable
from contextlib import suppress
from functools import cached_property
from typing import Any

from flask import Flask, Request, Response
from flask.sessions import SessionInterface, SessionMixin, session_json_serializer

from .client import Client, Error
from .session import PRINCIPAL, Ended, Entries, Session, Site


class RondelSession(UserDict, SessionMixin):
    """The session of a request. It is read when it is used first; changes inside its values count too."""

    modified = False
    _renew = False

    def __init__(self, app: Flask, stored: Session) -> None:
        self._app = app
        self.stored = stored
        self.sent = stored.id  # by the browser

    @cached_property
    def data(self) -> Entries:
        return self.stored.read()

    @property
    def _lifetime(self) -> float:
        return self._app.permanent_session_lifetime.total_seconds()  # applications set it during a request

    def __setitem__(self, key: str, value: Any) -> None:
        self.data[key], self.modified = value, True

    def clear(self) -> None:
        """Ends the session. What is stored after that begins a new one."""
        self.data.clear()
        self._renew = True

    def rotate(self) -> None:
        """Gives the session a new id. Call this or set_principal() when a user logs in, unless you use Flask-Login."""
        len(self)  # a session that was never read is not saved
        self._renew = True

    def set_principal(self, name: str) -> None:
        """Names the user for operators. The session gets a new id if it had another user, or none."""
        self[PRINCIPAL] = name

    def increment(self, name: str, by: float = 1) -> float:
        """Adds to a number, exactly once, and returns the result."""
        self.save()  # what this request has changed comes first
        self.modified = True
        return self.stored.increment(self.data, self._lifetime, name, by)

    def append(self, name: str, value: Any) -> None:
        """Appends to a list, exactly once. Values that other requests append are kept."""
        self.save()
        self.modified = True
        self.stored.append(self.data, self._lifetime, name, value)

    def save(self) -> bool:
        """Sends what has changed, and returns whether there was anything."""
        written = self.stored.save(self.data, self._lifetime, self._renew)
        self.modified, self._renew = self.modified or written, False
        return written


class RondelSessionInterface(SessionInterface):
    """Keeps sessions in Rondel. `addresses` are agents, as a list or separated by commas. A session is valid only with the
    application's secret key, or at all applications that name the same `site`.
    """

    serializer = session_json_serializer

    def __init__(self, addresses: str | Iterable[str] | None = None, timeout: float = 10, site: str | None = None) -> None:
        self._client = Client(addresses, timeout)
        self._site = site

    def open_session(self, app: Flask, request: Request) -> RondelSession | None:
        if not app.secret_key and not self._site:
            return None  # Flask asks for a secret key when the session is changed
        name, keys = self.get_cookie_name(app), [app.secret_key, *(app.config.get("SECRET_KEY_FALLBACKS") or ())]
        site = Site(self._client, "flask", name + self.get_cookie_path(app), self._site, keys)
        return RondelSession(app, Session(site, request.cookies.get(name), self.serializer, request.headers.get("Rondel-Request-Key")))

    def save_session(self, app: Flask, session: RondelSession, response: Response) -> None:
        if "data" in vars(session):
            response.vary.add("Cookie")
        elif session.sent and app.config["SESSION_REFRESH_EACH_REQUEST"]:
            with suppress(Error):  # a page that does not use the session works without an agent
                len(session)  # it prolongs a permanent session too
        if "data" not in vars(session):
            return
        existed = session.stored.id
        try:
            if not session.save() and session.stored.id and self.should_set_cookie(app, session):
                session.stored.touch()
        except Ended:
            return  # the user has logged in or out in another request, whose cookie counts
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
        if session.stored.id and self.should_set_cookie(app, session):
            response.set_cookie(value=session.stored.id, expires=self.get_expiration_time(app, session), **cookie)
            response.vary.add("Cookie")
        elif existed and not session.stored.id:
            response.delete_cookie(**cookie)
