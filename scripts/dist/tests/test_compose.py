"""Follows the pages about Compose, with real containers."""
import os
import re
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path
from threading import Event

from commands import ROOT, eventually, run
from images import stand_in
from machines import blocks
from podman import PodmanTest

NGINX = "user root; daemon off; pid /tmp/pid; error_log stderr; events {} http { access_log off; include /etc/nginx/conf.d/*.conf; }"


class Example(PodmanTest):
    def browse(self, *arguments):
        return super().browse("-H", "Host: shop.example.com", *arguments)  # one cookie for all addresses

    def test_example(self):
        run(f"mkdir -p examples/compose; cp {ROOT}/examples/compose/compose.yaml examples/compose/")
        start, kill = blocks("containers", "Compose")
        with self.step("all containers become healthy"):
            run(start + "docker compose exec web1 rondel health -wait")
        with self.step("the cart survives web1"):
            eventually(self.browse, "http://127.0.0.1:8781/cart.json")
            self.buy("http://127.0.0.1:8781")
            run(kill, cwd="examples/compose")
            eventually(self.buy, "http://127.0.0.1:8782")


class Guide(PodmanTest):
    def setUp(self):
        super().setUp()
        cache = os.environ["CACHE"]
        stand_in("redis:7", "program /usr/bin/redis-server")
        stand_in("nginx:1", f"""program /usr/sbin/nginx; mkdir -p base/{{etc/nginx/conf.d,var/lib/nginx}}; echo '{NGINX}' > base/etc/nginx/nginx.conf
            echo root:x:0:0::/:/bin/sh > base/etc/passwd; echo root:x:0: > base/etc/group""", "nginx")
        stand_in("node:22-slim", f"program {cache}/node/bin/node; cp -r {cache}/express/node_modules base/"
                 "; printf '#!/bin/sh\\n' > base/bin/npm; chmod +x base/bin/npm")  # the packages are there already
        run(f"mkdir examples; cp -r {ROOT}/examples/express examples/")
        self.project = self.dir / "examples/express"
        self.users = ["ada"]
        self.shown = []

    def section(self, title):
        found = blocks("compose", title)
        self.shown += found
        return found

    def paste(self, script):
        return run(script, cwd=self.project)

    def edit(self, file, pattern, text):
        path = self.project / file
        edited, count = re.subn(pattern, lambda _: text, path.read_text(), count=1, flags=re.DOTALL | re.MULTILINE)
        self.assertEqual(count, 1)
        path.write_text(edited)

    def curl(self, user, url, *arguments):
        jar = self.project / "cookies" if user == "ada" else f"{user}.cookies"
        return run(["curl", "-sS", "--max-time", "30", "-b", jar, "-c", jar, *arguments, f"http://127.0.0.1:{url}"])

    def replica_of(self, user, port=8080):
        page = self.curl(user, port)
        if "Please log in" in page:
            raise RuntimeError(f"{user} is logged out")  # no assertion, which `eventually` would repeat
        self.assertRegex(page, f"^{user} is logged in at ")
        return page.split()[-1]

    def log_in(self, count):
        """Adds users, and returns the replicas that they get."""
        users = [f"user{len(self.users) + i}" for i in range(count)]
        for user in users:
            self.assertEqual(self.curl(user, "8080/login", "-d", f"user={user}"), f"Welcome, {user}")
        self.users += users
        return {self.replica_of(user) for user in users}

    def everybody(self, port=8080):
        return {user: self.replica_of(user, port) for user in self.users}

    @contextmanager
    def visiting(self, port=8080):
        """Has a user with a cookie jar of their own visit until the block ends. No request may fail."""
        self.curl("visitor", f"{port}/login", "-d", "user=visitor")
        done = Event()

        def visit():
            while not done.wait(0.1):
                self.replica_of("visitor", port)

        with ThreadPoolExecutor() as pool:
            result = pool.submit(visit)
            try:
                yield
            finally:
                done.set()
            result.result()

    def check(self, instances):
        """Does the guide's check, until the list has so many instances."""
        def attempt():
            shown = self.paste(*self.section("Check the site"))
            self.assertEqual(len(re.findall(r":3000\b", shown)), instances, shown)
            self.assertEqual(len(re.findall(r":3000\b.*\bpassing\b", shown)), instances, shown)
            self.assertIn("ada is logged in at", shown)
        eventually(attempt, seconds=60)
        return self.everybody()

    def change_replicas(self, agents):
        up, down = self.section("Scale up and down")
        with self.step("scaling up moves nobody, and scaling down logs nobody out"), self.visiting():
            before = self.check(3 * agents)
            self.paste(up)
            self.assertEqual(self.check(5 * agents), before)
            self.assertEqual(len(self.log_in(5 * agents)), 5)
            self.paste(down)
            self.everybody()
            self.assertEqual(len(set(self.check(3 * agents).values())), 3)
        kill, start = self.section("Kill a replica")
        with self.step("a killed replica logs nobody out"), self.visiting():
            self.paste(kill)
            self.assertEqual(len(set(self.everybody().values())), 2)
            self.paste(start)
            self.check(3 * agents)

    def test_guide(self):
        with self.step("users log in with nginx and Redis"):
            start, login = self.section("The starting point")
            run(start)
            self.assertEqual(eventually(self.paste, login), "Welcome, ada")
            self.log_in(2)

        with self.step("an agent replaces both, and the users stay logged in"):
            stop, config, service, start = self.section("Replace the two services")
            self.paste(stop)
            Path(self.project, "rondel.hcl").write_text(config)
            self.edit("compose.yaml", r"^  nginx:.*", service)
            self.paste(start)
            self.check(3)
            self.assertCountEqual(run("podman ps -a --format '{{.Names}}'").split(), ["shop-rondel-1", "shop-app-1", "shop-app-2", "shop-app-3"])
            self.assertEqual(len(self.log_in(3)), 3)

        self.change_replicas(agents=1)

        with self.step("a new container of the agent logs nobody out"):
            self.paste(*self.section("Recreate the agent"))
            eventually(self.everybody, seconds=60)
            self.check(3)

        with self.step("two more agents join"), self.visiting():
            config, services, start = self.section("Grow to three agents")
            self.edit("rondel.hcl", r"\A.*?\n", config)
            self.edit("compose.yaml", r"^volumes:.*", services)
            self.assertEqual(self.paste(start).count("alive"), 3)

        self.change_replicas(agents=3)

        with self.step("new containers of all agents log nobody out"):
            self.paste(*self.section("Recreate three agents"))
            eventually(self.everybody, seconds=60)
            self.check(9)

        with self.step("a killed agent logs nobody out"):
            kill, start = self.section("Kill an agent")
            self.assertIn("ada is logged in at", self.paste(kill))
            eventually(self.everybody, 8083, seconds=60)
            self.paste(start)
            self.check(9)

        self.section("Your own Compose file")  # test_own_file tries it
        for block in re.findall(r"```\w+\n(.*?)```", (ROOT / "website/content/docs/compose.md").read_text(), re.DOTALL):
            self.assertIn(block, self.shown, "the guide has a block that was not tried")

    def test_own_file(self):
        convert, dockerfile, start = self.section("Your own Compose file")
        page = (ROOT / "website/content/docs/compose.md").read_text()
        sysctls, root, address = (re.search(f"`({begin}.*?)`", page)[1] for begin in ("sysctls:", "user:", "redis://:"))
        ports, keys = 'ports: ["127.0.0.1:8080:80", "127.0.0.1:8443:443"]', '"./keys:/etc/letsencrypt:ro", '

        def serves_everything():
            self.everybody()
            self.assertEqual(run("curl -fsS --cacert keys/cert.pem https://127.0.0.1:8443/static/a.txt", cwd=self.project), "static")

        with self.step("users log in with HTTPS, static files and a Redis without a password"):
            self.paste("""mkdir -p keys public/static; echo static > public/static/a.txt
                openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=shop -addext subjectAltName=IP:127.0.0.1 \
                    -keyout keys/key.pem -out keys/cert.pem""")
            self.edit("nginx.conf", "listen 80;", """listen 80; listen 443 ssl; location /static/ { root /usr/share/nginx/html; }
                ssl_certificate /etc/letsencrypt/cert.pem; ssl_certificate_key /etc/letsencrypt/key.pem;""")
            self.edit("compose.yaml", r"ports: .*?volumes: \[", f"{ports}\n    volumes: [{keys}")
            self.edit("compose.yaml", re.escape(address), "redis://redis:6379")
            self.edit("compose.yaml", "--requirepass .*", "--protected-mode no\n")
            begin, login = self.section("The starting point")
            run(begin)
            self.assertEqual(eventually(self.paste, login), "Welcome, ada")

        with self.step("an agent with the converted file replaces both, and the users stay logged in"):
            self.paste(convert)
            stop, config, service, _ = self.section("Replace the two services")
            self.paste(stop + "chmod 644 keys/key.pem")
            run("docker build -t shop-rondel -f - .", input=dockerfile, cwd=self.project)
            Path(self.project, "rondel.hcl").write_text(config)
            self.edit("rondel.hcl", r'^service "app".*?^}', (self.project / "site.hcl").read_text())
            self.edit("compose.yaml", r"^  nginx:.*", service.replace("image: rondel", "image: shop-rondel"))
            self.edit("compose.yaml", r"ports: .*?volumes: \[", f"{ports}\n    {sysctls}\n    volumes: [{keys}")
            self.edit("compose.yaml", "redis://redis:6379", address)
            self.paste(start)
            eventually(serves_everything, seconds=60)

        with self.step("as root, the agent reads a key that only root may read"):
            self.edit("compose.yaml", re.escape(sysctls), root)
            self.paste("chmod 600 keys/key.pem; docker compose up --wait rondel")
            eventually(serves_everything, seconds=60)

        with self.step("health names a client without a password"):
            self.edit("compose.yaml", re.escape(address), "redis://redis:6379")
            self.paste("docker compose up --detach app")
            eventually(lambda: self.assertIn("sent no password", self.paste("docker compose exec rondel rondel health 2>&1")), seconds=60)
