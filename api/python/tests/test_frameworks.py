"""What a user of a shop sees, in each framework, behind Rondel's proxy and without it."""

import asyncio
import logging
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta

import uvicorn
import werkzeug.serving
from django.contrib.sessions.backends.base import UpdateError

import apps
from cluster import Browser, Cluster, free_port, stored_session
from rondel_sessions.asgi import SessionMiddleware
from rondel_sessions.client import Client
from rondel_sessions.session import Session, Site

logging.getLogger("werkzeug").setLevel(logging.ERROR)  # no line for each request


class Shops:
    """The three shops, and three agents that forward requests to them."""

    def __init__(self):
        self.ports = {name: free_port() for name in ("flask", "django", "fastapi")}
        self.cluster = Cluster(self.ports)
        self.addresses = [agent["http"] for agent in self.cluster.agents]
        self._stops = []
        self._serve("flask", apps.flask_app(self.addresses))
        self._serve("django", apps.django_app(self.addresses))
        server = uvicorn.Server(uvicorn.Config(apps.fastapi_app(self.addresses), port=self.ports["fastapi"], log_level="error"))
        thread = threading.Thread(target=server.run)
        thread.start()
        self._stops.append(lambda: setattr(server, "should_exit", True) or thread.join())

    def _serve(self, name, app):
        server = werkzeug.serving.make_server("127.0.0.1", self.ports[name], app, threaded=True)
        thread = threading.Thread(target=server.serve_forever)
        thread.start()
        self._stops.append(lambda: server.shutdown() or thread.join() or server.server_close())

    def close(self):
        for stop in self._stops:
            stop()
        self.cluster.close()


def setUpModule():
    global shops
    shops = Shops()


def tearDownModule():
    shops.close()


class Story:
    """The tests of one framework. `agent` is the one whose proxy the browser uses; None: it asks the shop itself."""

    agent = None

    def setUp(self):
        address = f"127.0.0.1:{shops.ports[self.name]}"
        if self.agent is not None:
            address = shops.cluster.agents[self.agent]["proxy"]
        self.browser = Browser(address, f"{self.name}.example")
        self.browser.wait()

    def version(self):
        """Returns how often the session has changed."""
        return stored_session(shops.cluster.agents[1], self.browser.cookies)["Version"]

    def test_entries(self):
        b = self.browser
        b.get("/add/tea")
        before = self.version()
        b.get("/")
        self.assertEqual(self.version(), before, "a request that changes nothing has written")
        b.get("/add/book")
        self.assertEqual(b.get("/"), {"cart": ["tea", "book"]})
        b.get("/remove/cart")
        self.assertEqual(b.get("/"), {})

    def test_parallel_requests(self):
        b = self.browser
        b.get("/add/tea")
        b.get("/count")
        with ThreadPoolExecutor() as threads:
            list(threads.map(b.get, ["/meet/cart", "/meet/visits"]))
        self.assertEqual(b.get("/"), {"cart": "met", "visits": "met"})

    def test_exactly_once_additions(self):
        b = self.browser
        self.assertEqual(b.get("/count"), {"visits": 1})
        with ThreadPoolExecutor() as threads:
            list(threads.map(b.get, ["/count"] * 5 + ["/log/x"] * 5))
        self.assertEqual(b.get("/"), {"visits": 6, "log": ["x"] * 5})

    def test_log_in_and_out(self):
        b = self.browser
        b.get("/add/tea")
        old = dict(b.cookies)
        b.get("/login/ada")
        self.assertNotEqual(b.cookies, old)
        self.assertEqual(b.get("/"), {"cart": ["tea"], "user": "ada"})
        new, b.cookies = b.cookies, old
        self.assertEqual(b.get("/"), {}, "the old id is still valid")

        b.cookies = dict(new)
        b.get("/logout")
        self.assertEqual(b.get("/"), {})
        b.cookies = new
        self.assertEqual(b.get("/"), {}, "the session is still there after log-out")

        b.cookies = {}
        b.get("/login/bob")  # before there is a session
        self.assertEqual(b.get("/"), {"user": "bob"})

    def test_agent_is_killed(self):
        b = self.browser
        b.get("/add/tea")
        with ThreadPoolExecutor() as threads:
            killed = threads.submit(shops.cluster.command, "kill m1")
            b.get("/add/book")
            killed.result()
        try:
            self.assertEqual(b.get("/"), {"cart": ["tea", "book"]})
        finally:
            shops.cluster.command("start m1")


class Direct:
    """Without the proxy, the framework's cookie is the only one."""

    def test_unknown_id(self):
        self.browser.get("/add/tea")
        name, id = self.browser.cookies.popitem()
        for planted in ("A" * 48, "../agent/self", id[:-1] + ("A" if id[-1] != "A" else "B")):
            self.browser.cookies[name] = planted
            self.browser.get("/add/x")
            self.assertNotEqual(self.browser.cookies[name], planted)
            self.assertEqual(self.browser.get("/"), {"cart": ["x"]})


class TestFlaskDirect(Direct, Story, unittest.TestCase):
    name = "flask"


class TestFlaskProxied(Story, unittest.TestCase):
    name = "flask"
    agent = 1


class TestDjangoDirect(Direct, Story, unittest.TestCase):
    name = "django"


class TestDjangoProxied(Story, unittest.TestCase):
    name = "django"
    agent = 1


class TestFastAPIDirect(Direct, Story, unittest.TestCase):
    name = "fastapi"


class TestFastAPIProxied(Story, unittest.TestCase):
    name = "fastapi"
    agent = 1


class TestDjangoEngine(unittest.TestCase):
    """What Django's parts and other applications expect of a session engine."""

    def setUp(self):
        from rondel_sessions.django import SessionStore
        self.SessionStore = SessionStore

    def test_life_of_a_key(self):
        session = self.SessionStore("1")
        session.save()
        first = session.session_key
        self.assertTrue(session.exists(first))
        session["x"] = 1
        session.save()
        session.cycle_key()
        self.assertFalse(session.exists(first))
        self.assertEqual(self.SessionStore(session.session_key)["x"], 1)

        late = self.SessionStore(session.session_key)
        late["y"] = 1
        key = session.session_key
        session.flush()
        self.assertFalse(session.exists(key))
        with self.assertRaises(UpdateError):
            late.save()

    def test_log_in_before_first_entry(self):
        session = self.SessionStore()
        session.cycle_key()
        self.assertTrue(session.exists(session.session_key))

    def test_clear_without_reading(self):
        session = self.SessionStore()
        session["x"] = 1
        session.save()
        again = self.SessionStore(session.session_key)
        again.clear()
        again.save()
        self.assertNotIn("x", self.SessionStore(session.session_key))

    def test_expiry(self):
        session = self.SessionStore()
        session["x"] = 1
        for expiry, there in ((3600, True), (timedelta(hours=1), True), (-timedelta(seconds=1), False)):
            session.set_expiry(expiry)
            session.save()
            self.assertEqual("x" in self.SessionStore(session.session_key), there, expiry)

    def test_longer_expiry(self):
        session = self.SessionStore()
        session["x"] = 1
        session.save()
        session.set_expiry(30 * 86400)  # the user wants to stay logged in
        session.save()
        self.assertEqual("720h", stored_session(shops.cluster.agents[1], {"": session.session_key})["TTL"])

    def test_async(self):
        async def story():
            session = self.SessionStore()
            await session.aset("x", 1)
            await session.asave()
            await session.acycle_key()
            again = self.SessionStore(session.session_key)
            self.assertEqual(await again.aget("x"), 1)
            await again.aflush()
            self.assertFalse(await again.aexists(session.session_key))

        asyncio.run(story())


class TestWebSocket(unittest.TestCase):
    def test_changes_are_saved(self):
        async def app(scope, receive, send):
            scope["session"]["n"] = scope["session"].get("n", 0) + 1

        async def story():
            site, id = Site(Client(shops.addresses), "asgi", "", "chat", []), "of-a-websocket"
            Session(site, None).write({}, 3600, id)
            scope = {"type": "websocket", "headers": [(b"cookie", f"a=b; session={id}".encode())]}
            for _ in range(2):
                await SessionMiddleware(app, shops.addresses, site="chat")(scope, None, None)
            self.assertEqual(site.find(id)["Attributes"], {"n": 2})

        asyncio.run(story())
