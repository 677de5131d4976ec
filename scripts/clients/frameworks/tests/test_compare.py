"""Each scenario must have the same result with a framework's stock store and with Rondel's library, apart from GAINS.

All applications have the same paths: /me, /add, /login, /logout, /count, /submit and /slow. Their environment names the
PORT, the STORE, the SITE, which is also their secret, a DIR for their files, and the TIMEOUT of the library in seconds.
"""

import contextlib
import http.client
import json
import os
import re
import secrets
import signal
import subprocess
import sys
import tempfile
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from http.cookies import SimpleCookie
from pathlib import Path

from cluster import Cluster, free_port

APPS = Path(__file__).parent / "apps"
COMMANDS = {
    **{name: [sys.executable, APPS / f"with_{name}.py"] for name in ("django", "flask", "starlette")},
    **{name: ["php", "-d", "display_errors=0", "-S", "127.0.0.1:{port}", APPS / f"{name}.php"] for name in ("php", "symfony", "laravel")},
    **{name: ["node", APPS / "node.cjs", name] for name in ("express", "fastify")},
    **{name: [os.environ["INSTALLED"] + "/goapp", name] for name in ("scs", "gorilla")},
}
FRAMEWORKS = os.environ["FRAMEWORKS"].split() or list(COMMANDS)
ANONYMOUS = {"user": None, "cart": None}

# The results that are meant to differ, and the frameworks at whose stock store they do.
GAINS = {
    "logout_beside_a_slow_request": (ANONYMOUS, {"flask", "starlette", "laravel", "express", "scs", "gorilla"}),
    "cookie_from_before_a_logout": (ANONYMOUS, {"flask", "starlette", "gorilla"}),
    "planted_id": ("replaced", {"php"}),
}


class Browser:
    def __init__(self, instance, proxied, cookies=()):
        self.instance, self.proxied, self.cookies = instance, proxied, dict(cookies)
        self.headers, self.flags = {}, {}

    def copy(self, instance=None):
        return Browser(instance or self.instance, self.proxied, self.cookies)

    def request(self, path, form=None, **headers):
        headers |= {"Host": self.instance.name + ".example", "Cookie": "; ".join(f"{name}={value}" for name, value in self.cookies.items())}
        if form is not None:
            headers["Content-Type"] = "application/x-www-form-urlencoded"
        address = cluster.agents[1]["proxy"] if self.proxied else f"127.0.0.1:{self.instance.port}"
        with contextlib.closing(http.client.HTTPConnection(address, timeout=120)) as connection:
            connection.request("GET" if form is None else "POST", path, form, headers)
            response = connection.getresponse()
            self.headers = response.headers
            for line in response.headers.get_all("Set-Cookie", ()):
                [(name, cookie)] = SimpleCookie(line).items()
                self.cookies[name] = line.split(";")[0].split("=", 1)[1]
                self.flags[name] = {flag: bool(value) if flag == "expires" else str(value).lower() for flag, value in cookie.items() if value}
                if cookie["max-age"] == "0" or "1970" in cookie["expires"]:
                    del self.cookies[name]
            return response.status, response.read().decode()

    def get(self, path, form=None, **headers):
        status, text = self.request(path, form, **headers)
        assert status < 400, f"{self.instance.name}{path}: {status} {text[:1000]}\n{self.instance.log.read_text()[-2000:]}"
        return json.loads(text) if status == 200 else None

    def log_in(self, user="ada"):
        self.get("/login", f"user={user}&password=secret")
        return self


class Instance:
    def __init__(self, framework, role):
        self.framework, self.role, self.name, self.port = framework, role, f"{framework}-{role}", free_port()

    def start(self, addresses):
        store, _, site = self.role.partition("-")
        self.dir = Path(directory, self.name)
        self.dir.mkdir()
        self.log = self.dir / "log"
        env = {"PORT": str(self.port), "STORE": store, "SITE": f"{self.framework}-{site}".ljust(32, "x"), "DIR": str(self.dir), "TIMEOUT": "60",
               "RONDEL_HTTP_ADDR": addresses, "PHP_CLI_SERVER_WORKERS": "4"}
        if site == "down":
            env |= {"RONDEL_HTTP_ADDR": f"127.0.0.1:{free_port()}", "TIMEOUT": "1", "SITE": f"{self.framework}-a".ljust(32, "x")}
        command = [str(word).format(port=self.port) for word in COMMANDS[self.framework]]
        process = subprocess.Popen(command, env=os.environ | env, stdout=self.log.open("w"), stderr=subprocess.STDOUT, start_new_session=True)
        unittest.addModuleCleanup(lambda: os.killpg(process.pid, signal.SIGKILL) or process.wait())

    def wait(self):
        for proxied in False, True:
            def responds(proxied=proxied):
                with contextlib.suppress(OSError):
                    return Browser(self, proxied).request("/none")[0] not in (502, 503)
            until(responds, self.log.read_text)


def until(holds, describe=lambda: "it has not happened"):
    deadline = time.monotonic() + 180
    while not holds():
        assert time.monotonic() < deadline, describe()
        time.sleep(0.05)


def setUpModule():
    global cluster, directory, instances
    temporary = tempfile.TemporaryDirectory()
    unittest.addModuleCleanup(temporary.cleanup)
    directory = temporary.name
    instances = {(name, role): Instance(name, role) for name in FRAMEWORKS for role in ("stock-a", "stock-b", "rondel-a", "rondel-b", "rondel-down")}
    cluster = Cluster({instance.name: instance.port for instance in instances.values()})
    unittest.addModuleCleanup(cluster.close)
    for instance in instances.values():
        instance.start(",".join(agent["http"] for agent in cluster.agents))
    for instance in instances.values():
        instance.wait()


def login(b):
    b.get("/add?item=tea")
    return b.log_in().get("/me")


def logout(b):
    b.log_in().get("/logout", "")
    return b.get("/me"), b.log_in("bob").get("/me")


def cookie_from_before_a_login(b):
    b.get("/add?item=tea")
    planted = b.copy()
    b.log_in()
    return planted.get("/me")["user"]


def cookie_from_before_a_logout(b):
    stolen = b.log_in().copy()
    b.get("/logout", "")
    return stolen.get("/me")


def new_session_with_the_cookie_of_an_ended_one(b):
    old = b.log_in().copy()
    b.get("/logout", "")
    old.get("/add?item=tea")
    return old.get("/me")["cart"]


def planted_id(b):
    b.get("/add?item=tea")
    planted = {name: secrets.token_hex(16) for name in b.cookies}
    b.cookies = dict(planted)
    b.get("/add?item=milk")
    return "accepted" if b.cookies.items() & planted.items() else "replaced"


def logout_beside_a_slow_request(b):
    slow, gate = b.log_in().copy(), b.instance.dir / secrets.token_hex(8)
    with ThreadPoolExecutor() as threads:
        threads.submit(slow.request, f"/slow?gate={gate}")
        until(gate.exists)
        leaving = threads.submit(b.get, "/logout", "")
        if b.instance.framework not in ("php", "symfony"):  # their logout waits for the slow request
            leaving.result()
        gate.unlink()
    leaving.result()
    return slow.get("/me") | {"cart": None}


def cookie_flags(b):
    b.log_in()
    return {name: flags for name, flags in b.flags.items() if name != "RONDEL"}


def another_site(b):
    other = instances[b.instance.framework, b.instance.role.replace("-a", "-b")]
    return b.log_in().copy(other).get("/me")["user"]


def double_submit(b):
    """Both requests read a token before either has used it up, unless the first has locked the session."""
    b.get("/add?item=token")
    gates = [b.instance.dir / secrets.token_hex(8) for _ in range(2)]
    with ThreadPoolExecutor() as threads:
        first = threads.submit(b.copy().get, f"/submit?gate={gates[0]}")
        until(gates[0].exists)
        second = threads.submit(b.copy().get, f"/submit?gate={gates[1]}")
        patience = time.monotonic() + (1 if b.instance.framework in ("php", "symfony") else 180)
        until(lambda: gates[1].exists() or time.monotonic() > patience)
        gates[0].unlink()
        first.result()
        until(gates[1].exists)
        gates[1].unlink()
    return first.result(), second.result()


def cached_page(b):
    """Django has its own cache in front of /cached. For the others, the headers decide what a cache does."""
    b.log_in().get("/me")
    varies = "cookie" in b.headers.get("Vary", "").lower()
    if b.instance.framework != "django":
        return varies
    return varies, b.get("/cached"), Browser(b.instance, b.proxied).log_in("bob").get("/cached"), Browser(b.instance, b.proxied).get("/cached")


def chosen_request_id(b):
    b.get("/count")
    proxied = Browser(b.instance, True)
    proxied.get("/me")
    seen = proxied.headers["Rondel-Request-Id"]
    headers = {"Rondel-Session": b.cookies.get("RONDEL", next(iter(b.cookies.values()))), "Rondel-Request-Id": seen, "Rondel-Request-Key": seen}
    return [b.get("/count", **headers) for _ in range(4)]


SCENARIOS = (login, logout, cookie_from_before_a_login, cookie_from_before_a_logout, new_session_with_the_cookie_of_an_ended_one, planted_id,
             logout_beside_a_slow_request, cookie_flags, another_site, double_submit, cached_page, chosen_request_id)


def rondel_session(*arguments):
    env = os.environ | {"RONDEL_HTTP_ADDR": cluster.agents[1]["socket"]}
    return subprocess.check_output([os.environ["TEST_CLUSTER"], "session", *arguments], env=env, text=True).strip()


def each_way():
    return ((name, proxied) for name in FRAMEWORKS for proxied in (False, True))


class TestFrameworks(unittest.TestCase):
    maxDiff = None

    def test_same_as_the_stock_store(self):
        for scenario in SCENARIOS:
            gain, gainers = GAINS.get(scenario.__name__, (None, ()))
            for name, proxied in each_way():
                with self.subTest(scenario.__name__, framework=name, proxied=proxied):
                    want = scenario(Browser(instances[name, "stock-a"], proxied))
                    if name in gainers:
                        self.assertNotEqual(want, gain, "the stock store does as well")
                        want = gain
                    self.assertEqual(scenario(Browser(instances[name, "rondel-a"], proxied)), want)

    def test_no_agent_is_an_error_that_keeps_the_login(self):
        for name, proxied in each_way():
            with self.subTest(name, proxied=proxied):
                b = Browser(instances[name, "rondel-a"], proxied).log_in()
                down = b.copy(instances[name, "rondel-down"])
                self.assertGreaterEqual(down.request("/me")[0], 500)
                self.assertEqual(down.copy(b.instance).get("/me")["user"], "ada")
                for cookie in b.cookies.values():
                    self.assertNotIn(cookie, down.instance.log.read_text())

    def test_operator_ends_the_sessions_of_a_user(self):
        for name in FRAMEWORKS:
            with self.subTest(name):
                devices = [Browser(instances[name, "rondel-a"], proxied) for proxied in (False, True, True)]
                other = devices[0].copy().log_in()
                for b in devices:
                    b.get("/add?item=tea")
                    b.log_in("eve").get("/me")
                devices[2].get("/logout", "")
                count = rondel_session("list", "-principal=eve", "-count")
                self.assertEqual((count, rondel_session("delete", "-principal=eve")), ("2", "Deleted sessions: 2."))
                self.assertEqual([b.get("/me")["user"] for b in (*devices, other)], [None, None, None, "ada"])
                self.assertEqual(devices[0].log_in("bob").get("/me")["user"], "bob")

    def test_logins_survive_a_kill(self):
        users = [Browser(instances[name, "rondel-a"], proxied).log_in() for name, proxied in each_way()]
        with ThreadPoolExecutor(len(users) + 1) as threads:
            killed = threads.submit(cluster.command, "kill m1")
            self.addCleanup(cluster.command, "start m1")
            list(threads.map(lambda b: b.get("/add?item=tea"), users))
            killed.result()
        for b in users:
            self.assertEqual(b.get("/me"), {"user": "ada", "cart": "tea"}, b.instance.name)

    def test_djangos_admin(self):
        for proxied in (False, True) * ("django" in FRAMEWORKS):
            b = Browser(instances["django", "rondel-a"], proxied)

            def submit(page, action, fields="", b=b):
                token = re.search('name="csrfmiddlewaretoken" value="(.*?)"', b.request(page)[1])[1]
                return b.request(action, f"csrfmiddlewaretoken={token}&{fields}")

            submit("/admin/login/", "/admin/login/", "username=ada&password=secret")
            submit("/admin/password_change/", "/admin/password_change/", "old_password=secret&new_password1=secret&new_password2=secret")
            self.assertIn("Site administration", b.request("/admin/")[1])
            stolen = b.copy()
            submit("/admin/", "/admin/logout/")
            self.assertEqual(stolen.request("/admin/")[0], 302)
