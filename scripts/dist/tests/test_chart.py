"""Checks what the Helm chart renders, without a cluster."""
import tempfile
import textwrap
import unittest
from pathlib import Path

from commands import ROOT, run
from kubernetes import CHART


def render(template, *arguments):
    return run(["helm", "template", "rondel", CHART, "--show-only", f"templates/{template}.yaml", *arguments])


class Templates(unittest.TestCase):
    def test_lint(self):
        run(f"helm lint --strict {CHART}; helm lint --strict {CHART} -f {ROOT}/examples/helm/shop.yaml")

    def test_schema_names_a_mistake(self):
        for value, named in ("redis.enable=true", "enable"), ("replicas=-1", "replicas"), ("image.tag=110", "tag"):
            with self.subTest(value), self.assertRaisesRegex(AssertionError, f"(?s)schema.*{named}"):
                render("statefulset", "--set", value)

    def test_replicas(self):
        self.assertIn("replicas: 3", render("statefulset"))
        self.assertIn("replicas: 0", render("statefulset", "--set", "replicas=0"))
        self.assertNotIn("replicas:", render("statefulset", "--set", "autoscaled=true"))
        self.assertNotIn("replicas:", render("statefulset", "--set", "autoscaled=true,replicas=5"))
        self.assertIn("bootstrap_expect = 3", render("configmap", "--set", "autoscaled=true"))
        self.assertIn("bootstrap_expect = 5", render("configmap", "--set", "autoscaled=true,replicas=5"))

    def test_disk_is_only_a_default(self):
        for config, is_default in {
            'service "backend" { port = 80 }': True,
            '# durability = "memory"': True,
            'session { fsync = "always" } # durability = "memory"': True,
            '/* durability = "memory"\n*/ // durability = "memory"': True,
            'service "durability" { check { http = "/?durability=1" } }': True,
            'service "a" { check { http = "/*#" } }\nsession { durability = "memory" } /* */': False,
            'session { durability = "disk" }': False,
            "session { save_on_stop = false }": False,
            'session {\n backend = "sql"\n}': False,
        }.items():
            with self.subTest(config):
                self.assertEqual("everysec" in render("configmap", "--set-literal", f"config={config}"), is_default)
        self.assertNotIn("everysec", render("configmap", "--set", "env[0].name=RONDEL_SESSION_BACKEND,env[0].value=file"))
        self.assertIn("everysec", render("configmap", "--set", "env[0].name=NOTE,env[0].value=durability"))

    def test_names_do_not_collide(self):
        labels = render("statefulset", "--set-json", 'podLabels={"app.kubernetes.io/name":"other","team":"web"}')
        self.assertIn("team: web", labels)
        self.assertNotIn("name: other", labels)
        for name in "rondel", "rondel-members":
            with self.subTest(name), self.assertRaisesRegex(AssertionError, "already has a Service named"):
                render("services", "--set", f"redis.enabled=true,redis.serviceName={name}")

    def test_alerts(self):
        self.assertEqual((CHART / "alerts.yml").read_text(), (ROOT / "examples/monitoring/alerts.yml").read_text())
        rules = render("prometheus", "--set", "prometheusRule.enabled=true").split("\nspec:\n")[1]
        self.assertIn('rondel_health{namespace="default",job="rondel-members",check="leader"}', rules)
        with tempfile.TemporaryDirectory() as directory:
            Path(directory, "rules.yml").write_text(textwrap.dedent(rules))
            self.assertIn("SUCCESS", run(f"promtool check rules {directory}/rules.yml"))
