"""The same small shop in three frameworks. `meet` makes two requests run at the same time."""

import asyncio
import threading

meeting = threading.Barrier(2, timeout=20)


def flask_app(addresses):
    import flask
    from rondel_sessions.flask import RondelSessionInterface

    app = flask.Flask("shop")
    app.secret_key = "test"
    app.session_interface = RondelSessionInterface(addresses, timeout=5)
    session = flask.session

    @app.get("/")
    def show():
        return dict(session)

    @app.get("/health")
    def health():
        return {}

    @app.get("/add/<item>")
    def add(item):
        session.setdefault("cart", []).append(item)
        session.modified = True  # as Flask's own sessions need it
        return {}

    @app.get("/meet/<name>")
    def meet(name):
        len(session)
        meeting.wait()
        session[name] = "met"
        return {}

    @app.get("/remove/<name>")
    def remove(name):
        del session[name]
        return {}

    @app.get("/count")
    def count():
        return {"visits": session.increment("visits")}

    @app.get("/log/<line>")
    def log(line):
        session.append("log", line)
        return {}

    @app.get("/login/<user>")
    def log_in(user):
        session.rotate()
        session["user"] = user
        return {}

    @app.get("/logout")
    def log_out():
        session.clear()
        return {}

    return app


def django_app(addresses):
    import django
    from django.conf import settings
    from django.core.wsgi import get_wsgi_application
    from django.http import JsonResponse
    from django.urls import path

    def show(request):
        return JsonResponse(dict(request.session.items()))

    def health(request):
        return JsonResponse({})

    def add(request, item):
        request.session["cart"] = [*request.session.get("cart", []), item]
        return JsonResponse({})

    def meet(request, name):
        request.session.get(name)
        meeting.wait()
        request.session[name] = "met"
        return JsonResponse({})

    def remove(request, name):
        del request.session[name]
        return JsonResponse({})

    async def count(request):
        return JsonResponse({"visits": await request.session.aincrement("visits")})

    async def log(request, line):
        await request.session.aappend("log", line)
        return JsonResponse({})

    async def log_in(request, user):
        await request.session.acycle_key()
        await request.session.aset("user", user)
        return JsonResponse({})

    def log_out(request):
        request.session.flush()
        return JsonResponse({})

    routes = {"": show, "health": health, "add/<item>": add, "meet/<name>": meet, "remove/<name>": remove, "count": count,
              "log/<line>": log, "login/<user>": log_in, "logout": log_out}
    settings.configure(
        ALLOWED_HOSTS=["*"], ROOT_URLCONF=tuple(path(pattern, view) for pattern, view in routes.items()), SECRET_KEY="test",
        MIDDLEWARE=["rondel_sessions.django.SessionMiddleware"], SESSION_ENGINE="rondel_sessions.django",
        RONDEL_ADDRESSES=addresses)
    django.setup()
    return get_wsgi_application()


def fastapi_app(addresses):
    from fastapi import FastAPI, Request
    from rondel_sessions.asgi import SessionMiddleware

    app = FastAPI()
    app.add_middleware(SessionMiddleware, addresses=addresses, timeout=5, secret_key="test")

    @app.get("/")
    async def show(request: Request):
        return request.session

    @app.get("/health")
    async def health():
        return {}

    @app.get("/add/{item}")
    async def add(request: Request, item: str):
        request.session.setdefault("cart", []).append(item)
        return {}

    @app.get("/meet/{name}")
    async def meet(request: Request, name: str):
        await asyncio.to_thread(meeting.wait)
        request.session[name] = "met"
        return {}

    @app.get("/remove/{name}")
    async def remove(request: Request, name: str):
        del request.session[name]
        return {}

    @app.get("/count")
    async def count(request: Request):
        return {"visits": await request.session.increment("visits")}

    @app.get("/log/{line}")
    async def log(request: Request, line: str):
        await request.session.append("log", line)
        return {}

    @app.get("/login/{user}")
    async def log_in(request: Request, user: str):
        request.session.rotate()
        request.session["user"] = user
        return {}

    @app.get("/logout")
    async def log_out(request: Request):
        request.session.clear()
        return {}

    return app
