"""A Django site that leaves its logins to the proxy."""

from django.conf import settings
from django.core.wsgi import get_wsgi_application
from django.http import HttpRequest, HttpResponse
from django.urls import path


def page(request: HttpRequest, name: str, rest: str = "") -> HttpResponse:
    return HttpResponse(f"{name} {rest}".strip(), content_type="text/plain")


settings.configure(ALLOWED_HOSTS=["*"], ROOT_URLCONF=__name__)
urlpatterns = [
    path("cart", page, {"name": "cart"}),
    path("admin/<path:rest>", page, {"name": "admin"}),
    path("reports/<str:rest>", page, {"name": "report"}),
]
application = get_wsgi_application()
