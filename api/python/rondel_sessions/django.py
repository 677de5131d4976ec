"""Django's sessions: `SESSION_ENGINE = "rondel_sessions.django"`.

The setting `RONDEL_ADDRESSES` names the agents. Behind Rondel's proxy, use
`rondel_sessions.django.SessionMiddleware` instead of Django's.
"""

import functools
import time
from typing import Any

from asgiref.sync import sync_to_async
from django.conf import settings
from django.contrib.sessions import middleware
from django.contrib.sessions.backends.base import SessionBase, UpdateError
from django.core.exceptions import ImproperlyConfigured
from django.utils.module_loading import import_string

from .client import Client
from .session import Ended, Session

_client = functools.cache(Client)  # one for the process


class SessionStore(SessionBase):
    """A session whose entries are stored separately: parallel requests keep each other's changes."""

    def __init__(self, session_key=None, headers=None):
        addresses = getattr(settings, "RONDEL_ADDRESSES", None) or ()
        self._client = _client(addresses if isinstance(addresses, str) else tuple(addresses))
        serializer = import_string(settings.SESSION_SERIALIZER)()
        group = f"django:{settings.SESSION_COOKIE_NAME}{settings.SESSION_COOKIE_PATH}"
        self.stored = Session(self._client, headers or {}, session_key, serializer, self.get_session_cookie_age(), group)
        self._expiry = None  # what the agents know of set_expiry()
        self._loaded = False
        super().__init__(self.stored.id)

    def _set_session_key(self, value):
        self.stored.id = value

    @property
    def session_key(self):
        if self.stored.proxied and self.stored.has_cookie:  # the proxy's id may be another application's
            self.stored.resolve()
        return self.stored.id

    _session_key = property(lambda self: self.stored.id, _set_session_key)

    def load(self):
        data = self.stored.read()
        self._loaded = True
        self._expiry = data.get("_session_expiry")  # by set_expiry()
        # The agents let a session expire after a number of seconds, but not at a date. timestamp() also takes the
        # dates without a zone that USE_TZ = False gives.
        if self._expiry and self.get_expiry_date(expiry=self._expiry).timestamp() <= time.time():
            self.stored.delete()
            return {}
        return data

    def exists(self, session_key):
        session = Session(self._client, {}, session_key)
        session.read()
        return session.id is not None

    def create(self):
        data = self._get_session(no_load=True)
        self._loaded, self._expiry = True, data.get("_session_expiry")
        self.stored.create(data, self._lifetime(self._expiry))
        self.modified = True

    def save(self, must_create=False):
        data = self._session  # this also finds out whether the agents know the key
        if not self._loaded:  # clear() does not read
            self.load()
        if must_create or self.session_key is None:
            return self.create()
        expiry = data.get("_session_expiry")
        try:
            if not self.stored.write(data, self._lifetime(expiry)):
                self.stored.touch()
        except Ended as error:
            raise UpdateError from error
        self._expiry = expiry

    def _lifetime(self, expiry):
        """Returns the idle time for a value of set_expiry(), or None for the usual one."""
        if expiry:
            return max(1, self.get_expiry_age(expiry=expiry))
        return self.stored.default_lifetime() if self._expiry and self.stored.proxied else None

    def _entries(self):
        """Returns the entries for a change that is sent at once, which must keep the idle time."""
        self.modified = True
        if self._session.get("_session_expiry") or self._expiry:
            self.save()
        return self._session

    def delete(self, session_key=None):
        if session_key in (None, self.session_key):
            self.stored.delete()
        else:
            Session(self._client, {}, session_key).delete()

    def cycle_key(self):
        self._get_session()
        self.stored.rotate()
        if self.session_key is None:  # there was no session yet
            self.create()
        self.modified = True

    async def acycle_key(self):
        await sync_to_async(self.cycle_key)()

    def increment(self, name: str, by: float = 1) -> float:
        """Adds to a number, exactly once, and returns the result."""
        return self.stored.increment(self._entries(), name, by)

    async def aincrement(self, name: str, by: float = 1) -> float:
        return await sync_to_async(self.increment)(name, by)

    def append(self, name: str, value: Any) -> None:
        """Appends to a list, exactly once. Values that other requests append are kept."""
        self.stored.append(self._entries(), name, value)

    async def aappend(self, name: str, value: Any) -> None:
        await sync_to_async(self.append)(name, value)

    @classmethod
    def clear_expired(cls):
        """Does nothing: the agents remove sessions that have expired."""


class SessionMiddleware(middleware.SessionMiddleware):
    """Leaves the cookie to Rondel's proxy. Without the proxy it does the same as Django's."""

    def __init__(self, get_response):
        super().__init__(get_response)
        if not issubclass(self.SessionStore, SessionStore):
            raise ImproperlyConfigured('rondel_sessions.django.SessionMiddleware needs SESSION_ENGINE = "rondel_sessions.django"')

    def process_request(self, request):
        request.session = self.SessionStore(request.COOKIES.get(settings.SESSION_COOKIE_NAME), request.headers)

    def process_response(self, request, response):
        response = super().process_response(request, response)
        stored = request.session.stored
        if stored.proxied:
            response.cookies.pop(settings.SESSION_COOKIE_NAME, None)
            if stored.reply:
                response["Rondel-Session"] = stored.reply
        return response
