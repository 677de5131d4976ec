"""Creates the database with a home page, two images and editors. Arguments: PASSWORD NAME..."""

import io
import sys

import django
import PIL.Image
from django.apps import apps
from django.core.files.images import ImageFile
from django.core.management import call_command

django.setup()
call_command("migrate", run_syncdb=True, verbosity=0)
model = apps.get_model

model("wagtailcore.Locale").objects.create(language_code="en")
model("wagtailcore.Collection").add_root(name="Root")
home = model("wagtailcore.Page").add_root(title="Root").add_child(title="Home")
model("wagtailcore.Site").objects.create(hostname="localhost", root_page=home, is_default_site=True)
for colour in ("red", "blue"):
    file = io.BytesIO()
    PIL.Image.new("RGB", (160, 160), colour).save(file, "PNG")
    model("wagtailimages.Image").objects.create(title=colour, file=ImageFile(file, f"{colour}.png"))
for name in sys.argv[2:]:
    model("auth.User").objects.create_superuser(name, password=sys.argv[1])
