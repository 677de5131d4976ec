#!/usr/bin/env python3
"""Runs web applications that keep their sessions in Redis against three agents.

    test.py [FOLDER...]

Each application first lives through a log-in, reads and writes, a new id, eight requests at once, a
log-out and the end of an unused session. Then users are logged in at all of them while each agent
is killed and started again, and while all are restarted one after the other: nobody may be logged
out. Prints a line for each application. Exit code 0: all passed.

An application finds the agent in REDIS_HOST and REDIS_PORT, listens on 127.0.0.1:$PORT, ends a
session after $TTL idle seconds, and responds in plain text:

    POST /login    new session id, user "ann", count 0   -> ann 0
    GET  /count    count + 1                             -> ann N
    GET  /me       reads only                            -> ann N, or 401 without a session
    POST /logout   ends the session                      -> bye
"""
import http.client, json, os, pathlib, signal, socket, subprocess, sys, threading, time
from concurrent.futures import ThreadPoolExecutor

HERE = pathlib.Path(__file__).resolve().parent
AT_ONCE = 6  # applications in the first part; most of its time is waiting
PYTHON = str(HERE / "python/venv/bin/python")
JAVA = ["java", "-Xmx128m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp", "target/classes:target/lib/*"]


class App:
    """exact: counts at the same time must all be kept. keeps_old: the framework leaves the old
    session alive after a new id was given. idle: seconds until a session ends in the first part."""

    def __init__(self, folder, name, *command, exact=False, keeps_old=False, idle=2, **env):
        self.folder, self.command, self.env = folder, command, env
        self.exact, self.keeps_old, self.idle = exact, keeps_old, idle
        self.name = " ".join([folder, name, *env.values()])


APPS = [
    *(App("node", "express", "node", "express.js", CLIENT=c) for c in ("redis", "redis-5", "redis-4", "ioredis", "ioredis-5", "iovalkey")),
    App("node", "fastify", "node", "fastify.js"),
    App("node", "koa", "node", "koa.js"),
    App("node", "koa", "node", "koa.js", APP="generic"),
    App("node", "yar", "node", "yar.js"),
    *(App("go", "net/http", "./bin/apps", STORE=s) for s in ("scs-redigo", "scs-goredis", "gorilla", "fiber")),
    App("python", "django", PYTHON, "django_app.py"),
    App("python", "flask", PYTHON, "flask_app.py"),
    App("python", "aiohttp", PYTHON, "aiohttp_app.py", keeps_old=True),
    App("python", "fastapi", PYTHON, "fastapi_app.py", keeps_old=True),
    App("php", "session_start", "./serve.sh", "app.php"),
    App("php", "session_start with locks", "./serve.sh", "app.php", exact=True, LOCK="1"),
    *(App("php", "symfony", "./serve.sh", "symfony.php", CLIENT=c) for c in ("phpredis", "predis")),
    App("php", "laravel with locks", "./serve.sh", "laravel.php", exact=True, LOCK="1"),
    App("ruby", "rack", "ruby", "app.rb"),
    *(App("ruby", "rails", "ruby", "app.rb", APP=a) for a in ("rails", "rails-cache")),
    # idle: the first requests of a JVM take seconds on a busy machine
    *(App("java", "spring", *JAVA, "sessions.App", idle=8, CLIENT=c, REPOSITORY=r) for c in ("lettuce", "jedis", "redisson") for r in ("default", "indexed")),
    *(App("tomcat", "redisson", *JAVA, "App", idle=8, READ=r) for r in ("REDIS", "MEMORY")),
]

# Programs that end by themselves. They get the agent's address.
PROGRAMS = {"node": ["node", "store.js"], "go": ["./bin/clients"]}

# The programs of examples/redis, and how getting-started.md has them started. They stand in the
# folder whose libraries they need, with other ports.
EXAMPLES = {
    "node": ("shop.mjs", "node shop.mjs"),
    "python": ("shop.py", PYTHON + " -m flask --app shop run --port 8080"),
    "php": ("shop.php", "php -S 127.0.0.1:8080 shop.php"),
    "ruby": ("shop.ru", "rackup -s webrick -p 8080 shop.ru"),
}

DEBIAN = {
    ".": ["iproute2", "iptables"],  # for remote.py
    "php": ["php-cli", "php-redis", "php-predis", "php-symfony-http-foundation", "php-illuminate-container", "php-illuminate-session", "php-illuminate-redis", "php-illuminate-cache"],
    "ruby": ["ruby-redis-rack", "ruby-redis-actionpack", "ruby-webrick"],
}


def install(folder):
    at = HERE / folder
    run = lambda *command: subprocess.run(command, cwd=at, check=True, stdout=sys.stderr)
    if folder == "node":
        run("npm", "install", "--silent", "--no-audit", "--no-fund", "--no-package-lock")
    elif folder == "go":
        run("go", "build", "-o", "bin/apps", ".")
        run("go", "build", "-o", "bin/clients", "./clients")
    elif folder == "python":
        if not os.path.exists(PYTHON):
            run(sys.executable, "-m", "venv", "venv")
        run(PYTHON, "-m", "pip", "install", "-q", "-r", "requirements.txt")
    elif folder in ("java", "tomcat"):
        run("mvn", "-q", "-B", "-ntp", "package", "dependency:copy-dependencies", "-DoutputDirectory=target/lib")
    elif folder in DEBIAN:
        missing = [p for p in DEBIAN[folder] if subprocess.run(["dpkg", "-s", p], capture_output=True).returncode]
        if missing and os.geteuid() != 0:
            sys.exit("install these packages first: " + " ".join(missing))
        if missing:
            run("apt-get", "install", "-y", "-qq", "--no-install-recommends", *missing)


class Cluster:
    """Three agents, by the program in $TEST_CLUSTER."""

    def __init__(self):
        self.process = subprocess.Popen([os.environ["TEST_CLUSTER"], "-agents=3"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self.agents = json.loads(self.process.stdout.readline())

    def do(self, command, agent):
        print(command, agent["name"], file=self.process.stdin, flush=True)
        if (response := self.process.stdout.readline()) != "ok\n":
            raise RuntimeError(f"{command} {agent['name']}: {response}")

    def close(self):
        self.process.stdin.close()
        self.process.wait()


def free_port():
    with socket.socket() as s:
        s.bind(("127.0.0.1", 0))
        return s.getsockname()[1]


class Running:
    """A running application, and a user of it."""

    def __init__(self, app, redis, ttl, port=None):
        self.port = port or free_port()
        self.app, self.jar = app, {}
        host, _, port = redis.rpartition(":")
        env = dict(os.environ, REDIS_HOST=host, REDIS_PORT=port, PORT=str(self.port), TTL=str(ttl), **app.env)
        self.process = subprocess.Popen(app.command, cwd=HERE / app.folder, env=env, start_new_session=True, stdout=sys.stderr)
        for _ in range(600):
            try:
                socket.create_connection(("127.0.0.1", self.port), 1).close()
                return
            except OSError:
                if self.process.poll() is not None:
                    raise AssertionError(f"the application ended with {self.process.returncode}")
                time.sleep(0.1)
        self.close()
        raise AssertionError("the application does not listen")

    def send(self, method, path, jar=None):
        """Returns status and text. Keeps cookies like a browser, but never drops one by its age."""
        jar = self.jar if jar is None else jar
        c = http.client.HTTPConnection("127.0.0.1", self.port, timeout=30)
        c.request(method, path, headers={"Cookie": "; ".join(f"{k}={v}" for k, v in jar.items())} if jar else {})
        r = c.getresponse()
        text = r.read().decode("utf-8", "replace").strip()
        for line in r.headers.get_all("Set-Cookie") or []:
            name, _, value = line.split(";")[0].strip().partition("=")
            if value:
                jar[name] = value
        c.close()
        return r.status, text

    def close(self):
        try:
            os.killpg(self.process.pid, signal.SIGTERM)
            self.process.wait(5)
        except ProcessLookupError:
            pass
        except subprocess.TimeoutExpired:
            os.killpg(self.process.pid, signal.SIGKILL)
            self.process.wait()


def expect(what, got, want):
    if got != want:
        raise AssertionError(f"{what}: got {got!r}, want {want!r}")


def live(app, redis):
    """The life of a session, from log-in to its end."""
    u = Running(app, redis, app.idle)
    try:
        expect("without a session", u.send("GET", "/me")[0], 401)
        expect("log-in", u.send("POST", "/login"), (200, "ann 0"))
        for n in (1, 2):
            expect("write", u.send("GET", "/count"), (200, f"ann {n}"))
        expect("read", u.send("GET", "/me"), (200, "ann 2"))
        old = dict(u.jar)
        expect("second log-in", u.send("POST", "/login"), (200, "ann 0"))
        if old == u.jar:
            raise AssertionError("the log-in has kept the session id")
        if not app.keeps_old:
            expect("the old id", u.send("GET", "/me", old)[0], 401)
        with ThreadPoolExecutor(8) as pool:
            for status, text in pool.map(lambda _: u.send("GET", "/count", dict(u.jar)), range(8)):
                expect("one of 8 writes at once", (status, text[:4]), (200, "ann "))
        n = int(u.send("GET", "/me")[1].split()[1])
        if not 1 <= n <= 8 or app.exact and n != 8:
            raise AssertionError(f"after 8 writes at once the count is {n}")
        old = dict(u.jar)
        expect("log-out", u.send("POST", "/logout"), (200, "bye"))
        expect("after the log-out", u.send("GET", "/me", old)[0], 401)
        u.jar = {}
        began = time.monotonic()
        u.send("POST", "/login")
        time.sleep(app.idle / 2)
        used = u.send("GET", "/count")
        if time.monotonic() - began < app.idle:  # otherwise the machine was too busy for a request in time
            expect("used in time", used, (200, "ann 1"))
        time.sleep(app.idle + 1.5)
        expect("not used for too long", u.send("GET", "/me")[0], 401)
    finally:
        u.close()


def try_example(folder, redis):
    """The application of getting-started.md counts a user's visits."""
    name, command = EXAMPLES[folder]
    port, at = free_port(), HERE / folder / name
    text = (HERE / "../../../examples/redis" / name).read_text()
    try:
        at.write_text(text.replace("127.0.0.1:8703", redis).replace("8080", str(port)))
        u = Running(App(folder, name, *command.replace("8080", str(port)).split()), redis, 1000, port)
        try:
            for n in (1, 2, 3):
                expect("a visit", u.send("GET", "/"), (200, f"visit {n}"))
        finally:
            u.close()
    finally:
        at.unlink()


def same_fastify_store():
    """The store that redis.md has for Fastify is the tested one."""
    page = (HERE / "../../../website/content/docs/redis.md").read_text()
    store = page.split("```js\n// Fastify\n")[1].split("```")[0]
    expect("fastify.js has the store of redis.md", store in (HERE / "node/fastify.js").read_text(), True)


def stays(u, what):
    """The user is still logged in. An application may need a moment to connect again."""
    for _ in range(50):
        status, text = u.send("GET", "/me")
        if status < 500:
            break
        time.sleep(0.2)
    expect(what, (status, text[:4]), (200, "ann "))


def main():
    folders = sys.argv[1:] or ["node", "go", "python", "php", "ruby", "java", "tomcat", "dotnet"]
    for folder in folders:
        install(folder)
    apps = [a for a in APPS if a.folder in folders]
    failed, lock = set(), threading.Lock()

    def check(name, f, *args):
        try:
            f(*args)
        except (AssertionError, OSError, ValueError, IndexError, http.client.HTTPException) as e:
            with lock:
                failed.add(name)
                print(f"FAIL  {name}: {e}", flush=True)

    cluster = Cluster()
    running = []
    try:
        redis = [a["redis"] for a in cluster.agents]
        with ThreadPoolExecutor(AT_ONCE) as pool:
            for i, app in enumerate(apps):
                pool.submit(check, app.name, live, app, redis[i % 3])
        for folder in folders:
            if folder == "node":
                check("node fastify", same_fastify_store)
            if folder in EXAMPLES:
                check(f"{folder} example", try_example, folder, redis[2])
            if folder in PROGRAMS and subprocess.run([*PROGRAMS[folder], redis[0]], cwd=HERE / folder).returncode:
                failed.add(folder)
            if recorded := sorted((HERE / folder).glob("*.txt")) if folder in ("java", "dotnet", "php") else []:
                if subprocess.run([sys.executable, HERE / "replay.py", redis[1], *recorded], cwd=HERE).returncode:
                    failed.add(folder)

        def begin(i, app):
            u = Running(app, redis[i % 3], 1000)
            running.append(u)
            expect("log-in", u.send("POST", "/login"), (200, "ann 0"))

        with ThreadPoolExecutor(AT_ONCE) as pool:
            for i, app in enumerate(apps):
                pool.submit(check, app.name, begin, i, app)
        for how, what in (("kill", "killed"), ("stop", "stopped")):
            for agent in cluster.agents:
                cluster.do(how, agent)
                cluster.do("start", agent)
                for u in running:
                    if u.app.name not in failed:
                        check(u.app.name, stays, u, f"after {agent['name']} was {what} and started again")
    finally:
        for u in running:
            u.close()
        cluster.close()
    for name in [a.name for a in apps] + [f"{f} example" for f in folders if f in EXAMPLES]:
        if name not in failed:
            print(f"ok    {name}")
    sys.exit(bool(failed))


if __name__ == "__main__":
    main()
