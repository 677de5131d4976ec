"""Sessions of Starlette, FastAPI and other ASGI applications, as `scope["session"]`."""

import asyncio
import json
from collections.abc import Iterable
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from .client import Client
from .session import Ended, Session


class RondelSession(dict):
    """The session of a request. It is saved when the response begins; changes inside its values count too."""

    accessed = False
    _cleared = False
    _rotated = False
    _changed = False

    def __init__(self, stored, threads):
        super().__init__()
        self.stored = stored
        self._threads = threads

    def mark_accessed(self):
        """Starlette calls this when a request uses its session."""
        self.accessed = True

    def clear(self) -> None:
        """Ends the session. What is stored after that begins a new one."""
        super().clear()
        self._cleared = True

    def rotate(self) -> None:
        """Gives the session a new id. Call this when a user logs in."""
        self._rotated = True

    async def increment(self, name: str, by: float = 1) -> float:
        """Adds to a number, exactly once, and returns the result."""
        await self.save()
        return await self._run(self.stored.increment, self, name, by)

    async def append(self, name: str, value: Any) -> None:
        """Appends to a list, exactly once. Values that other requests append are kept."""
        await self.save()
        await self._run(self.stored.append, self, name, value)

    async def load(self):
        """Reads the session."""
        self.update(await self._run(self.stored.read, True))

    async def save(self):
        """Sends what has changed."""
        if self or self.stored.id:
            await self._run(self._save)

    def _save(self):
        if self._cleared:
            self.stored.delete()
        elif self._rotated:
            self.stored.rotate()
        self._cleared = self._rotated = False
        try:
            self._changed = self.stored.write(self) or self._changed
        except Ended:
            pass  # the user has logged out in another request

    def _run(self, function, *arguments):
        return asyncio.get_running_loop().run_in_executor(self._threads, function, *arguments)


class SessionMiddleware:
    """Keeps sessions in Rondel. It has the options of Starlette's middleware, but needs no secret key.

    `addresses` are agents, as a list or separated by commas. `serializer` has `dumps` and
    `loads` like the module `json`. `max_age` is the idle time after which a session ends.
    """

    def __init__(self, app: Any, addresses: str | Iterable[str] | None = None, timeout: float = 10, serializer: Any = json,
                 session_cookie: str = "session", max_age: int | None = 14 * 24 * 60 * 60, path: str = "/", same_site: str = "lax",
                 https_only: bool = False, domain: str | None = None, partitioned: bool = False) -> None:
        self.app = app
        self._client = Client(addresses, timeout)
        self._serializer = serializer
        self._cookie = session_cookie
        self._group = f"asgi:{session_cookie}{path}"
        self._max_age = max_age
        self._attributes = f"; path={path}; httponly; samesite={same_site}"
        self._attributes += "; secure" * https_only + (f"; domain={domain}" if domain else "") + "; partitioned" * partitioned
        self._threads = ThreadPoolExecutor(32, "rondel-session")  # requests to agents wait here, not in the event loop

    async def __call__(self, scope, receive, send):
        if scope["type"] not in ("http", "websocket"):
            return await self.app(scope, receive, send)
        headers = {name.decode("latin-1").title(): value.decode("latin-1") for name, value in scope["headers"]}
        stored = Session(self._client, headers, self._cookie_of(scope), self._serializer, self._max_age, self._group)
        scope["session"] = session = RondelSession(stored, self._threads)
        if stored.id:
            await session.load()

        async def respond(message):
            if message["type"] == "http.response.start":
                await session.save()
                message = {**message, "headers": [*message.get("headers", ()), *self._headers(session)]}
            await send(message)

        await self.app(scope, receive, respond)
        if scope["type"] == "websocket" and stored.id:
            session._rotated = False  # a new id could not reach the browser
            await session.save()

    def _cookie_of(self, scope):
        for name, value in scope["headers"]:
            if name == b"cookie":
                for pair in value.decode("latin-1").split(";"):
                    cookie, _, content = pair.strip().partition("=")
                    if cookie == self._cookie:
                        return content
        return None

    def _headers(self, session):
        """Yields the headers that tell the proxy or the browser about the session."""
        reply = session.stored.reply
        if session.accessed or reply:
            yield b"vary", b"Cookie"
        if session.stored.proxied:
            if reply:
                yield b"rondel-session", reply.encode()
        elif reply == "drop":
            yield b"set-cookie", f"{self._cookie}=; max-age=0{self._attributes}".encode()
        elif reply or session._changed:
            age = f"; max-age={self._max_age}" if self._max_age else ""
            yield b"set-cookie", f"{self._cookie}={session.stored.id}{age}{self._attributes}".encode()
