"""Django with its admin, and its sessions in the database."""

import django
from common import DIR, PORT, RONDEL, SITE, wait_at
from django.conf import settings
from django.contrib import admin, auth
from django.core.management import call_command
from django.core.wsgi import get_wsgi_application
from django.http import JsonResponse
from django.middleware.cache import CacheMiddleware
from django.urls import path
from django.views.decorators.csrf import csrf_exempt
from werkzeug.serving import run_simple


def cache(get_response):
    """Is the site-wide cache for one page."""
    cached = CacheMiddleware(get_response, page_timeout=600)
    return lambda request: (cached if request.path == "/cached" else get_response)(request)


settings.configure(
    SECRET_KEY=SITE, ALLOWED_HOSTS=["*"], ROOT_URLCONF=__name__, STATIC_URL="/static/", SESSION_COOKIE_SAMESITE="Strict",
    SESSION_ENGINE="rondel_sessions.django" if RONDEL else "django.contrib.sessions.backends.db",
    DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": f"{DIR}/db", "OPTIONS": {"init_command": "PRAGMA synchronous=OFF"}}},
    PASSWORD_HASHERS=["django.contrib.auth.hashers.MD5PasswordHasher"],
    INSTALLED_APPS=[f"django.contrib.{name}" for name in ("admin", "auth", "contenttypes", "sessions", "messages")],
    MIDDLEWARE=[
        f"{__name__}.cache", ("rondel_sessions.django" if RONDEL else "django.contrib.sessions.middleware") + ".SessionMiddleware",
        "django.middleware.csrf.CsrfViewMiddleware", "django.contrib.auth.middleware.AuthenticationMiddleware",
        "django.contrib.messages.middleware.MessageMiddleware",
    ],
    TEMPLATES=[{"BACKEND": "django.template.backends.django.DjangoTemplates", "APP_DIRS": True, "OPTIONS": {"context_processors": [
        "django.template.context_processors.request", "django.contrib.auth.context_processors.auth",
        "django.contrib.messages.context_processors.messages",
    ]}}],
)
django.setup()
call_command("migrate", verbosity=0)
for name in "ada", "bob", "eve":
    auth.get_user_model().objects.create_superuser(name, password="secret")


@csrf_exempt
def serve(request, page):
    session, result = request.session, None
    if page in ("me", "cached"):
        result = {"user": request.user.get_username() or None, "cart": session.get("cart")}
    elif page == "add":
        session["cart"] = request.GET["item"]
    elif page == "login":
        auth.login(request, auth.authenticate(username=request.POST["user"], password=request.POST["password"]))
    elif page == "logout":
        auth.logout(request)
    elif page == "count":
        result = session["n"] = session.get("n", 0) + 1
    elif page in ("submit", "slow"):
        result = session.get("cart")
        wait_at(request.GET["gate"])
        session["cart"] = "used"
    return JsonResponse(result, safe=False)


urlpatterns = [path("admin/", admin.site.urls), path("<page>", serve)]
run_simple("127.0.0.1", PORT, get_wsgi_application(), threaded=True)
