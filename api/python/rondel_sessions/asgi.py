"""Sessions of Starlette, FastAPI and other ASGI applications, as `scope["session"]`."""

import asyncio
import json
from collections.abc import Iterable
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from typing import Any

from .client import Client
from .session import LONGEST, PRINCIPAL, Ended, Session, Site


class RondelSession(dict):
    """The session of a request. It is saved when the response begins; changes inside its values count too."""

    accessed = False
    modified = False
    _renew = False

    def __init__(self, stored: Session, lifetime: int, threads: ThreadPoolExecutor) -> None:
        super().__init__()
        self.stored = stored
        self._lifetime = lifetime
        self._threads = threads

    def mark_accessed(self) -> None:
        """Starlette calls this when a request uses its session."""
        self.accessed = True

    def mark_modified(self) -> None:
        """Restarts the lifetime of the session and its cookie, even if no entry changes."""
        self.modified = True

    def __setitem__(self, key: str, value: Any) -> None:
        self.mark_modified()
        super().__setitem__(key, value)

    def clear(self) -> None:
        """Ends the session. What is stored after that begins a new one."""
        super().clear()
        self._renew = True

    def rotate(self) -> None:
        """Gives the session a new id. Call this or set_principal() when a user logs in."""
        self._renew = True

    def set_principal(self, name: str) -> None:
        """Names the user for operators. The session gets a new id if it had another user, or none."""
        self[PRINCIPAL] = name

    async def increment(self, name: str, by: float = 1) -> float:
        """Adds to a number, exactly once, and returns the result."""
        await self.save()  # what this request has changed comes first
        return await self._run(self.stored.increment, self, self._lifetime, name, by)

    async def append(self, name: str, value: Any) -> None:
        """Appends to a list, exactly once. Values that other requests append are kept."""
        await self.save()
        await self._run(self.stored.append, self, self._lifetime, name, value)

    async def load(self) -> None:
        """Reads the session."""
        self.update(await self._run(self.stored.read))

    async def save(self) -> None:
        """Sends what has changed."""
        if not self and not self.stored.id:
            return
        if await self._run(self.stored.save, self, self._lifetime, self._renew):
            self.modified = True
        elif self.modified and self.stored.id:
            await self._run(self.stored.touch)
        self._renew = False

    async def save_in_place(self) -> None:
        """Is save for a WebSocket, through which a new id could not reach the browser."""
        if self.stored.id and self:
            await self._run(self.stored.write, self, self._lifetime)
        elif self.stored.id:
            await self.save()

    def _run(self, function: Any, *arguments: Any) -> Any:
        return asyncio.get_running_loop().run_in_executor(self._threads, function, *arguments)


class SessionMiddleware:
    """Keeps sessions in Rondel. It has the options of Starlette's middleware.

    `addresses` are agents, as a list or separated by commas. `serializer` has `dumps` and `loads` like the module
    `json`. A session is valid only with the same `secret_key`, or at all applications that name the same `site`.
    """

    def __init__(self, app: Any, addresses: str | Iterable[str] | None = None, timeout: float = 10, serializer: Any = json,
                 session_cookie: str = "session", max_age: int | None = 14 * 24 * 60 * 60, path: str = "/", same_site: str = "lax",
                 https_only: bool = False, domain: str | None = None, partitioned: bool = False, secret_key: Any = None,
                 site: str | None = None) -> None:
        if not secret_key and not site:
            raise ValueError("rondel_sessions.asgi.SessionMiddleware needs secret_key or site, or other sites could use its sessions")
        self.app = app
        self._site = Site(Client(addresses, timeout), "asgi", session_cookie + path, site, [secret_key])
        self._serializer = serializer
        self._cookie = session_cookie
        self._max_age = max_age
        self._attributes = f"; path={path}; httponly; samesite={same_site}"
        self._attributes += "; secure" * https_only + (f"; domain={domain}" if domain else "") + "; partitioned" * partitioned
        self._threads = ThreadPoolExecutor(32, "rondel-session")  # requests to agents wait here, not in the event loop

    async def __call__(self, scope, receive, send):
        if scope["type"] not in ("http", "websocket"):
            return await self.app(scope, receive, send)
        request_key = dict(scope["headers"]).get(b"rondel-request-key", b"").decode("latin-1")
        stored = Session(self._site, self._cookie_of(scope), self._serializer, request_key)
        scope["session"] = session = RondelSession(stored, self._max_age or LONGEST, self._threads)
        if stored.id:
            await session.load()
        found = stored.id

        async def respond(message):
            if message["type"] == "http.response.start":
                with suppress(Ended):  # the user has logged in or out in another request, whose cookie counts
                    await session.save()
                    message = {**message, "headers": [*message.get("headers", ()), *self._cookies(session, found)]}
                if session.accessed:
                    message = {**message, "headers": [*message.get("headers", ()), (b"vary", b"Cookie")]}
            await send(message)

        await self.app(scope, receive, respond)
        if scope["type"] == "websocket":
            with suppress(Ended):
                await session.save_in_place()

    def _cookie_of(self, scope):
        for name, value in scope["headers"]:
            if name == b"cookie":
                for pair in value.decode("latin-1").split(";"):
                    cookie, _, content = pair.strip().partition("=")
                    if cookie == self._cookie:
                        return content
        return None

    def _cookies(self, session: RondelSession, found: str | None) -> list[tuple[bytes, bytes]]:
        """Returns the headers that change the browser's cookie. `found` is the id with which the request began."""
        id = session.stored.id
        if id == found and not (id and session.modified):
            return []
        age = "; max-age=0" if not id else f"; max-age={self._max_age}" if self._max_age else ""
        return [(b"set-cookie", f"{self._cookie}={id or ''}{age}{self._attributes}".encode())]
