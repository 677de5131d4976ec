"""Runs each scenario with the framework's own sessions and with ours, with and without the proxy."""

import asyncio
import importlib
import importlib.util
import json
import logging
import os
import sys
import threading
import unittest
from datetime import timedelta

import django.conf
import flask
import starlette.middleware.sessions
import werkzeug.serving
from django.core.handlers.wsgi import WSGIRequest
from django.http import JsonResponse
from django.test import override_settings
from django.utils.module_loading import import_string
from werkzeug.wrappers import Request, Response

from cluster import Browser, Cluster, stored_session
from rondel_sessions.client import Client

DAY = 86400
OURS = "rondel_sessions"


def serve_django(request, package, step, cookie="session", zones=True):
    engine = f"{package}.django" if package else "django.contrib.sessions.backends.cache"
    middleware = import_string(f"{engine if package else 'django.contrib.sessions.middleware'}.SessionMiddleware")
    with override_settings(SESSION_ENGINE=engine, SESSION_COOKIE_NAME=cookie, USE_TZ=zones, RONDEL_ADDRESSES=stage.agent["http"]):
        response = middleware(lambda r: JsonResponse(step(r.session), safe=False))(WSGIRequest(request.environ))
    return Response(response.content, headers=[*response.items(), *(("Set-Cookie", c.OutputString()) for c in response.cookies.values())])


def serve_flask(request, package, step, cookie="session", **options):
    app = flask.Flask("shop")
    app.config.update(SECRET_KEY="test", SESSION_COOKIE_NAME=cookie)
    app.json.ensure_ascii = False
    if package:
        app.session_interface = importlib.import_module(f"{package}.flask").RondelSessionInterface(stage.agent["http"], **options)
    app.get("/step")(lambda: json.dumps(step(flask.session)))
    return Response.from_app(app, request.environ)


def serve_asgi(request, package, step, cookie="session", **options):
    response = Response()

    async def app(scope, receive, send):
        response.data = json.dumps(step(scope["session"]))
        await send({"type": "http.response.start", "status": 200, "headers": []})

    async def send(message):
        response.headers.extend((name.decode(), value.decode()) for name, value in message["headers"])

    if package:
        options |= {"secret_key": "test"} if package == OURS else {}
        middleware = importlib.import_module(f"{package}.asgi").SessionMiddleware(app, stage.agent["http"], session_cookie=cookie, **options)
    else:
        middleware = starlette.middleware.sessions.SessionMiddleware(app, "test", session_cookie=cookie)
    headers = [(name.lower().encode(), value.encode()) for name, value in request.headers]
    asyncio.run(middleware({"type": "http", "headers": headers}, None, send))
    return response


FRAMEWORKS = serve_django, serve_flask, serve_asgi


class Stage:
    """A server that runs one step for each request, and agents in front of it."""

    def __init__(self):
        server = werkzeug.serving.make_server("127.0.0.1", 0, Request.application(self._serve))
        threading.Thread(target=server.serve_forever).start()
        unittest.addModuleCleanup(server.shutdown)
        cluster = Cluster({"shop": server.port})
        unittest.addModuleCleanup(cluster.close)
        self.agent = cluster.agents[0]
        self.addresses = f"127.0.0.1:{server.port}", self.agent["proxy"]
        self.browser(True).wait()

    def _serve(self, request):
        if request.path != "/step":
            return Response()
        serve, package, step, options = self._next
        self.response = serve(request, package, step, **options)
        return self.response

    def browser(self, proxied):
        return Browser(self.addresses[proxied], "shop.example")

    def visit(self, browser, serve, package, steps, **options):
        results = []
        for step in steps:
            step, own = step if isinstance(step, tuple) else (step, {})
            self._next = serve, package, step, options | own
            results.append(browser.get("/step"))
        return results

    def stored(self, browser):
        return stored_session(self.agent, browser.cookies)


def setUpModule():
    global stage
    logging.getLogger("werkzeug").setLevel(logging.ERROR)
    if not django.conf.settings.configured:
        django.conf.settings.configure(SECRET_KEY="test")
        django.setup()
    spec = importlib.util.spec_from_file_location("released", os.environ["PREVIOUS_CLIENTS"] + "/python/rondel_sessions/__init__.py")
    sys.modules["released"] = importlib.util.module_from_spec(spec)
    stage = Stage()


def put(entries):
    return lambda session: session.update(entries)


def expiry(value):
    return lambda session: session.set_expiry(value)


def together(*steps):
    return lambda session: [step(session) for step in steps]


def admin(step):
    return step, {"cookie": "admin"}


def show(session):
    return {key: value for key, value in session.items() if not key.startswith("_")}


def logout(session):
    getattr(session, "flush", session.clear)()


login = put({"user": "ada"})


class TestPlatform(unittest.TestCase):
    def compare(self, serve, steps, ttl=None, **options):
        """`ttl` is the idle time that the agents must have in the end."""
        want = stage.visit(stage.browser(False), serve, None, steps, **options)
        for proxied in (False, True):
            browser = stage.browser(proxied)
            self.assertEqual(stage.visit(browser, serve, OURS, steps, **options), want, f"{proxied=}")
            if ttl:
                self.assertEqual(stage.stored(browser)["TTL"], ttl, f"{proxied=}")

    def test_all_frameworks(self):
        scenarios = {
            "values": [put({"none": None, "text": "é€", "like bytes": {"Base64": "YQ==", "ContentType": "a/b"}}), show],
            "keys": [put({"": 1, "é" * 600: None, "a/b?": 3}), show, lambda s: s.pop(""), show],
            "logout and login at once": [put({"cart": 1}), together(logout, login), show, logout, show],
            "two applications": [login, admin(show), admin(put({"user": "root"})), show, admin(show), admin(logout), show, admin(show)],
            "the first application logs out": [login, admin(login), logout, admin(show), show, put({"a": 1}), admin(show), show],
            "a logout without a session": [login, admin(logout), show],
        }
        for serve in FRAMEWORKS:
            for name, steps in scenarios.items():
                with self.subTest(name, framework=serve.__name__):
                    self.compare(serve, steps)

    def test_django_expiry(self):
        month, usual = "720h", "336h"
        remember = expiry(30 * DAY)
        scenarios = {
            "seconds": ([login, expiry(300), show, put({"a": 1}), lambda s: s.get_expiry_age()], "5m"),
            "a date": ([login, expiry(timedelta(hours=1)), show, expiry(-timedelta(seconds=1)), show], None),
            "a century": ([login, expiry(36500 * DAY), show], "87600h"),
            "in the first request": ([together(login, remember), show], month),
            "before a new key": ([together(remember, lambda s: s.cycle_key(), login), show], month),
            "after a flush": ([remember, together(show, logout, remember, login), show], month),
            "forgotten by a flush": ([remember, together(show, logout, login), show], usual),
            "forgotten by clear": ([remember, together(lambda s: s.clear(), login), show], usual),
            "until the browser closes": ([login, expiry(0), show], usual),
            "back to the default": ([login, expiry(300), expiry(None), show], usual),
        }
        for name, (steps, ttl) in scenarios.items():
            for zones in (True, False):
                with self.subTest(name, zones=zones):
                    self.compare(serve_django, steps, ttl, zones=zones)

    def test_django_modified_restarts_the_idle_time(self):
        browser = stage.browser(False)
        stage.visit(browser, serve_django, OURS, [login, *[show] * 20])
        other = Client(stage.agent["http"]).request("POST", "", '{"TTL":"336h"}')
        stage.visit(browser, serve_django, OURS, [*[show] * 20, login])
        self.assertGreater(stage.stored(browser)["Expires"], other["Expires"])

    def test_flask_lifetime_set_at_login(self):
        self.compare(serve_flask, [put({"a": 1}), together(login, lambda s: flask.current_app.config.update(PERMANENT_SESSION_LIFETIME=90 * DAY))],
                     "2160h")

    def test_flask_prolongs_a_permanent_session_on_every_page(self):
        for package in (None, OURS):
            stage.visit(stage.browser(False), serve_flask, package, [lambda s: setattr(s, "permanent", True), lambda s: None])
            self.assertIn("Expires=", stage.response.headers["Set-Cookie"])

    def test_frameworks_share_a_session_only_at_the_same_site(self):
        browser = stage.browser(True)
        stage.visit(browser, serve_flask, OURS, [login], site="shop")
        self.assertEqual(stage.visit(browser, serve_asgi, OURS, [show], site="blog"), [{}])
        self.assertEqual(stage.visit(browser, serve_asgi, OURS, [show], site="shop"), [{"user": "ada"}])

    def test_frameworks_with_the_same_secret_share_nothing(self):
        browser = stage.browser(False)
        stage.visit(browser, serve_flask, OURS, [login])
        self.assertEqual(stage.visit(browser, serve_asgi, OURS, [show]), [{}])

    def test_sessions_of_the_previous_release(self):
        entries = {"cart": ["tea"], "none": None}
        for serve in FRAMEWORKS:
            browser = stage.browser(False)
            stage.visit(browser, serve, "released", [put(entries)])
            self.assertEqual(stage.visit(browser, serve, OURS, [login, show]), [None, entries | {"user": "ada"}])
            self.assertEqual(stage.visit(browser, serve, "released", [show]), [{}], "the session is not bound to its site")
