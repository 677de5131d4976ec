import os

SECRET_KEY = "only for this test"
ALLOWED_HOSTS = ["127.0.0.1"]
ROOT_URLCONF = "photos.urls"
DEFAULT_AUTO_FIELD = "django.db.models.AutoField"
CONTRIB = ("admin", "auth", "contenttypes", "messages", "staticfiles")
INSTALLED_APPS = ["photos", *(f"django.contrib.{name}" for name in CONTRIB)]
MIDDLEWARE = [
    "django.contrib.sessions.middleware.SessionMiddleware",
    "django.contrib.auth.middleware.AuthenticationMiddleware",
    "django.contrib.messages.middleware.MessageMiddleware",
]
TEMPLATES = [
    {
        "BACKEND": "django.template.backends.django.DjangoTemplates",
        "APP_DIRS": True,
        "OPTIONS": {
            "context_processors": [
                "django.template.context_processors.request",
                "django.contrib.auth.context_processors.auth",
                "django.contrib.messages.context_processors.messages",
            ]
        },
    }
]

DATA = os.environ["DATA"]
DATABASES = {"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": f"{DATA}/db"}}
STATIC_URL, STATIC_ROOT = "/static/", f"{DATA}/app/staticfiles"
MEDIA_URL, MEDIA_ROOT = "/media/", f"{DATA}/app/media"

SESSION_ENGINE = "django.contrib.sessions.backends.cache"
CACHES = {
    "default": {
        "BACKEND": "django.core.cache.backends.redis.RedisCache",
        "LOCATION": f"redis://{os.getenv('REDIS')}/0?socket_timeout=15",
    }
}
