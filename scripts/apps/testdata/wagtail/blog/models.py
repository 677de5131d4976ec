from django.db import models
from wagtail.models import Page


class Post(Page):
    image = models.ForeignKey("wagtailimages.Image", on_delete=models.PROTECT)
    content_panels = [*Page.content_panels, "image"]
