from django.contrib import admin
from django.http import HttpRequest, HttpResponse
from django.urls import path

from .models import Photo


def echo(request: HttpRequest) -> HttpResponse:
    return HttpResponse(request.body, content_type="text/plain")


admin.site.register(Photo)
urlpatterns = [path("admin/", admin.site.urls), path("echo", echo)]
