"""A Django site with its sessions in Redis. With SENTINELS in its environment, it asks those for the primary."""

import os

from django.conf import settings
from django.core.wsgi import get_wsgi_application
from django.http import HttpResponse
from django.urls import path

cache = {
    "BACKEND": "django_redis.cache.RedisCache",
    "LOCATION": "redis://127.0.0.1:8703/0",
    "OPTIONS": {"CONNECTION_POOL_KWARGS": {"socket_timeout": 15, "socket_connect_timeout": 2}},
}
if sentinels := os.environ["SENTINELS"].split():
    cache["LOCATION"] = "redis://mymaster/0"
    cache["OPTIONS"] = {
        "CLIENT_CLASS": "django_redis.client.SentinelClient",
        "CONNECTION_FACTORY": "django_redis.pool.SentinelConnectionFactory",
        "SENTINELS": [(host, 26379) for host in sentinels],
    }

settings.configure(
    ALLOWED_HOSTS=["*"],
    CACHES={"default": cache},
    MIDDLEWARE=["django.contrib.sessions.middleware.SessionMiddleware"],
    ROOT_URLCONF=__name__,
    SECRET_KEY="only for this test",
    SESSION_ENGINE="django.contrib.sessions.backends.cache",
)


def login(request, name):
    request.session["name"] = name
    return HttpResponse()


def logout(request):
    request.session.flush()
    return HttpResponse()


urlpatterns = [
    path("health", lambda _: HttpResponse()),
    path("login/<name>", login),
    path("logout", logout),
    path("me", lambda request: HttpResponse(request.session.get("name", ""))),
]
application = get_wsgi_application()
