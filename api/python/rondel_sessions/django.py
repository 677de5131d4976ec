"""Django's sessions: `SESSION_ENGINE = "rondel_sessions.django"`."""

import functools
import time
from typing import Any

from asgiref.sync import sync_to_async
from django.conf import settings
from django.contrib.auth.signals import user_logged_in
from django.contrib.sessions import middleware
from django.contrib.sessions.backends.base import CreateError, SessionBase, UpdateError
from django.core.exceptions import ImproperlyConfigured
from django.dispatch import receiver

from .client import Client
from .session import PRINCIPAL, Ended, Entries, Session, Site

_client = functools.cache(Client)  # one for the process


class SessionStore(SessionBase):
    """A session whose entries are stored separately: parallel requests keep each other's changes."""

    def __init__(self, session_key: str | None = None, request_key: str | None = None) -> None:
        super().__init__(session_key)
        addresses = getattr(settings, "RONDEL_ADDRESSES", None) or ()
        self._site = Site(_client(addresses if isinstance(addresses, str) else tuple(addresses)), "django",
                          settings.SESSION_COOKIE_NAME + settings.SESSION_COOKIE_PATH, getattr(settings, "RONDEL_SITE", None),
                          [settings.SECRET_KEY, *settings.SECRET_KEY_FALLBACKS])
        self._request_key = request_key
        self._stored = self._open(None)

    def _open(self, session_key: str | None) -> Session:
        return Session(self._site, session_key, self.serializer(), self._request_key)

    def _lifetime(self, data: Entries) -> int:
        return self.get_expiry_age(expiry=data.get("_session_expiry"))

    def load(self) -> Entries:
        self._stored = self._open(self.session_key)
        data = self._stored.read()
        # The agents let a session expire after a number of seconds, but not at a date. timestamp() also takes the
        # dates without a zone that USE_TZ = False gives.
        if self.get_expiry_date(expiry=data.get("_session_expiry")).timestamp() <= time.time():
            self._stored.delete()
            data = {}
        self._session_key = self._stored.id
        return data

    def exists(self, session_key: str | None) -> bool:
        return bool(session_key and self._site.find(session_key))

    def create(self) -> None:
        self._create(self._get_new_session_key())
        self.modified = True

    def _create(self, session_key: str) -> None:
        data = self._get_session(no_load=True)
        self._stored.write(data, self._lifetime(data), session_key)
        self._session_key = session_key

    def save(self, must_create: bool = False) -> None:
        if must_create and self.session_key:
            if self._site.client.request("GET", self._site.path(self.session_key)):  # also with another secret key
                raise CreateError
            return self._create(self.session_key)
        data = self._session
        if self._stored.id != self.session_key:  # clear() does not read
            self.load()
        if self.session_key is None:
            return self.create()
        try:
            if not self._stored.write(data, self._lifetime(data)):
                self._stored.touch()
        except Ended as error:
            raise UpdateError from error

    def delete(self, session_key: str | None = None) -> None:
        session_key = session_key or self.session_key
        if self.exists(session_key):
            self._open(session_key).delete()

    def increment(self, name: str, by: float = 1) -> float:
        """Adds to a number, exactly once, and returns the result."""
        data = self._saved()
        return self._stored.increment(data, self._lifetime(data), name, by)

    async def aincrement(self, name: str, by: float = 1) -> float:
        return await sync_to_async(self.increment)(name, by)

    def append(self, name: str, value: Any) -> None:
        """Appends to a list, exactly once. Values that other requests append are kept."""
        data = self._saved()
        self._stored.append(data, self._lifetime(data), name, value)

    async def aappend(self, name: str, value: Any) -> None:
        await sync_to_async(self.append)(name, value)

    def _saved(self) -> Entries:
        self.save()  # what this request has changed comes first
        self.modified = True
        return self._session

    @classmethod
    def clear_expired(cls) -> None:
        """Does nothing: the agents remove sessions that have expired."""


@receiver(user_logged_in)
def _set_principal(request: Any, user: Any, **_: Any) -> None:
    if isinstance(getattr(request, "session", None), SessionStore):
        request.session[PRINCIPAL] = str(user.get_username())


class SessionMiddleware(middleware.SessionMiddleware):
    """Is Django's middleware, with which changes also count once if Rondel's proxy repeats a request."""

    def __init__(self, get_response: Any) -> None:
        super().__init__(get_response)
        if not issubclass(self.SessionStore, SessionStore):
            raise ImproperlyConfigured('rondel_sessions.django.SessionMiddleware needs SESSION_ENGINE = "rondel_sessions.django"')

    def process_request(self, request: Any) -> None:
        request.session = self.SessionStore(request.COOKIES.get(settings.SESSION_COOKIE_NAME), request.headers.get("Rondel-Request-Key"))
