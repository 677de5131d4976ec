import os

BACKEND = "django.core.cache.backends.redis.RedisCache"
CACHES = {
    "sessions": {"BACKEND": BACKEND, "LOCATION": f"redis://{os.environ['REDIS']}/0?socket_timeout=15"},
    "default": {"BACKEND": BACKEND, "LOCATION": f"redis://{os.environ['REDIS']}/1?socket_timeout=15"},
}
SESSION_ENGINE = "django.contrib.sessions.backends.cache"
SESSION_CACHE_ALIAS = "sessions"

INSTALLED_APPS = [
    "blog",
    *(f"wagtail.{app}" for app in ("users", "documents", "images", "search", "admin")),
    "wagtail",
    "taggit",
    *(f"django.contrib.{app}" for app in ("auth", "contenttypes", "messages", "staticfiles")),
]
MIDDLEWARE = [
    "django.contrib.sessions.middleware.SessionMiddleware",
    "django.middleware.csrf.CsrfViewMiddleware",
    "django.contrib.auth.middleware.AuthenticationMiddleware",
    "django.contrib.messages.middleware.MessageMiddleware",
]
PROCESSORS = [
    "django.template.context_processors.request",
    "django.contrib.auth.context_processors.auth",
    "django.contrib.messages.context_processors.messages",
]
TEMPLATES = [{"BACKEND": "django.template.backends.django.DjangoTemplates", "APP_DIRS": True, "OPTIONS": {"context_processors": PROCESSORS}}]
DATABASES = {"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": "db.sqlite3"}}
DEBUG = True
SECRET_KEY = "test"
ROOT_URLCONF = "blog.urls"
STATIC_URL = "/static/"
MEDIA_URL = "/media/"
MEDIA_ROOT = os.path.abspath("media")
WAGTAIL_SITE_NAME = "Blog"
WAGTAILADMIN_BASE_URL = "http://localhost"
WAGTAILADMIN_COMMENTS_ENABLED = False
WAGTAIL_ENABLE_UPDATE_CHECK = False
WAGTAIL_GRAVATAR_PROVIDER_URL = None

# For a quick start: cheap passwords, and tables without migrations, which the search index would need.
PASSWORD_HASHERS = ["django.contrib.auth.hashers.MD5PasswordHasher"]
MIGRATION_MODULES = dict.fromkeys(
    ["auth", "contenttypes", "taggit", *(f"wagtail{app}" for app in ("core", "users", "docs", "images", "search", "admin"))]
)
WAGTAILSEARCH_BACKENDS = {"default": {"BACKEND": "wagtail.search.backends.database.fallback"}}
