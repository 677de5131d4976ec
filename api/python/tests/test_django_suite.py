"""Runs the tests that Django has for all session engines. test.sh has unpacked them from its source package."""

import os
import sys
import unittest

import django
from cluster import Cluster
from django.conf import settings

cluster = Cluster({})
unittest.addModuleCleanup(cluster.close)
sys.path.append(os.environ["DJANGO_TESTS"])
settings.configure(SECRET_KEY="test", USE_TZ=False, INSTALLED_APPS=["django.contrib.sessions", "sessions_tests"],
                   RONDEL_ADDRESSES=[agent["http"] for agent in cluster.agents])
django.setup()

from django.test import SimpleTestCase  # noqa: E402
from rondel_sessions.django import SessionStore  # noqa: E402
from sessions_tests.tests import SessionTestsMixin  # noqa: E402


class TestEngine(SessionTestsMixin, SimpleTestCase):
    backend = SessionStore
