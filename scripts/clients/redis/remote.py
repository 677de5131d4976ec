#!/usr/bin/env python3
"""Checks that applications with the recipes of redis.md recover when their agent's machine is lost.

    remote.py [FOLDER...]

In a network namespace, the recipes' address leads to three agents, as a Kubernetes Service does. All
applications connect to one agent, whose packets are then dropped. For a few more seconds, that agent still
gets every third new connection. Each application finds its recipe in RECIPE.
"""
import http.client
import os
import re
import subprocess
import sys
import time
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import ExitStack, closing
from dataclasses import dataclass
from test import AT_ONCE, HERE, JAVA, PYTHON, App, Cluster, Running, expect, install

HOST, PORT = "127.0.0.1", "8703"
NOTICED = 5  # seconds until the lost agent gets no new connections
LIMIT = 20  # seconds until each application must serve again
SLOW = 3  # seconds after which a request counts as not served
WORKERS = 8  # requests at once, which fill a pool of connections
PAUSE = 0.5  # between the requests that arrive meanwhile, whether or not earlier ones are answered


def recipe(title: str, language: str) -> str:
    """Returns the first block of code in a section of redis.md."""
    page = (HERE / "../../../website/content/docs/redis.md").read_text()
    section = page.split(f"\n### {title}\n")[1].split("\n### ")[0]
    return section.split(f"```{language}\n")[1].split("```")[0]


def following(text: str, app: App) -> App:
    app.env["RECIPE"] = text
    return app


# It must hang, or the test has caused no fault.
CONTROL = App("node", "express without timeouts", "node", "express.js")
GUNICORN = [PYTHON, "-m", "gunicorn", f"--threads={WORKERS}", "--log-level=warning"]  # it listens on PORT
SPRING = [f"-D{line}" for line in recipe("Spring Session", "properties").splitlines()]
APPS = [
    CONTROL,
    *(following(recipe("Express", "js"), App("node", "express", "node", "express.js", CLIENT=c)) for c in ("redis", "redis-5")),
    following(recipe("Koa", "js"), App("node", "koa", "node", "koa.js")),
    *(following(recipe("Django", "python"), App("python", "django", *GUNICORN, "django_app", CACHE=c)) for c in ("builtin", "django-redis")),
    following(recipe("PHP", "ini"), App("php", "session_start", "./serve.sh", "app.php")),
    following(recipe("PHP", "ini").replace("?", "?persistent=1&"), App("php", "session_start persistent", "./serve.sh", "app.php")),
    *(following(recipe("Rails", "ruby"), App("ruby", "rails", "ruby", "app.rb", APP=a)) for a in ("rails", "rails-cache")),
    *(App("java", "spring", *JAVA, *SPRING, "sessions.App", CLIENT="lettuce", REPOSITORY=r) for r in ("default", "indexed")),
]
# These get no requests until the time is up, so their idle connections must notice the loss by themselves.
IDLE = [
    following(recipe("Express", "js"), App("node", "express idle", "node", "express.js")),
    following(recipe("Django", "python"), App("python", "django idle", *GUNICORN, "django_app", CACHE="builtin")),
    App("java", "spring idle", *JAVA, *SPRING, "sessions.App", CLIENT="lettuce", REPOSITORY="default"),
]


def same_copies() -> None:
    """The files that cannot read a recipe when they run have its text."""
    for file, text in [
        ("java/src/main/java/sessions/App.java", recipe("Spring Session", "java")),
        ("../../../examples/express/app.js", recipe("Express", "js").replace(f'"redis://{HOST}:{PORT}/0"', "process.env.REDIS_URL")),
    ]:
        expect(f"{file} has the recipe of redis.md", re.sub(r"\s", "", text) in re.sub(r"\s", "", (HERE / file).read_text()), True)


def iptables(table: str, *rules: str) -> None:
    """Replaces the rules of a table in one step."""
    subprocess.run(["iptables-restore"], input="\n".join([f"*{table}", *rules, "COMMIT", ""]), text=True, check=True)


def lead_to(agents: list[str]) -> None:
    """Gives new connections to these agents in turn. Open connections stay where they are."""
    match = f"-A OUTPUT -p tcp -d {HOST} --dport {PORT} -m statistic --mode nth --packet 0"
    iptables("nat", *(f"{match} --every {len(agents) - i} -j DNAT --to-destination {a}" for i, a in enumerate(agents)))


@dataclass
class Visit:
    began: float
    ended: float
    status: int  # 0 without a response

    @property
    def is_served(self) -> bool:
        return self.status == 200 and self.ended - self.began < SLOW


def visit(site: Running, jar: dict[str, str]) -> Visit:
    began = time.monotonic()
    try:
        status = site.send("GET", "/count", jar)[0]
    except (OSError, http.client.HTTPException):
        status = 0
    return Visit(began, time.monotonic(), status)


def log_in(site: Running) -> list[dict[str, str]]:
    """Returns the cookies of users who have visited at the same time."""
    jars: list[dict[str, str]] = [{} for _ in range(WORKERS)]
    with ThreadPoolExecutor(WORKERS) as pool:
        expect(f"{site.app.name}: log-in", set(pool.map(lambda jar: site.send("POST", "/login", jar), jars)), {(200, "ann 0")})
        expect(f"{site.app.name}: visits", {v.status for v in pool.map(lambda jar: visit(site, jar), jars * 10)}, {200})
    return jars


def lose_agent(cluster: Cluster, users: dict[Running, list[dict[str, str]]]) -> dict[Running, list[Visit]]:
    """Returns the visits after the loss of the first agent. Their times count from the loss."""
    agents = [a["redis"] for a in cluster.agents]
    host = agents[0].rpartition(":")[0]
    lead_to(agents)
    iptables("filter", f"-A INPUT -d {host} -j DROP", f"-A INPUT -s {host} -j DROP")
    lost = time.monotonic()
    cluster.do("freeze", cluster.agents[0])  # it might reach the others from another address of loopback
    visits: dict[Running, list[Future[Visit]]] = {site: [] for site in users}
    with ThreadPoolExecutor(1000) as pool:
        for turn in range(int((LIMIT + 5) / PAUSE)):
            time.sleep(max(0, lost + turn * PAUSE - time.monotonic()))
            if turn * PAUSE == NOTICED:
                lead_to(agents[1:])
            for site, jars in users.items():
                if site.app in IDLE and turn * PAUSE < LIMIT:
                    continue
                # At the loss and when the time is up, all users come at once, so that every connection is used.
                for jar in jars if turn * PAUSE in (0, LIMIT) else [jars[turn % WORKERS]]:
                    visits[site].append(pool.submit(visit, site, jar))
    return {site: [Visit(v.began - lost, v.ended - lost, v.status) for v in map(Future.result, own)] for site, own in visits.items()}


def judge(app: App, visits: list[Visit]) -> bool:
    """Prints the result of an application, and returns whether it has passed."""
    recovery = max((v.ended for v in visits if not v.is_served), default=0)
    failed, logged_out = sum(v.status != 200 for v in visits), sum(v.status == 401 for v in visits)
    is_served = any(v.is_served for v in visits)
    passed = not is_served if app is CONTROL else recovery <= LIMIT and not logged_out
    result = f"served again after {recovery:.1f} s" if is_served else f"not served for {recovery:.0f} s"
    result = result if recovery else "served without a delay"
    print(f"{'ok  ' if passed else 'FAIL'}  remote {app.name}: {result}; {failed} of {len(visits)} requests failed, {logged_out} logged out")
    return passed


def main() -> None:
    apps = [a for a in APPS + IDLE if a.folder in sys.argv[1:] or not sys.argv[1:]]
    if not apps:
        return
    if os.environ.get("OUTER_NETWORK") in (None, os.readlink("/proc/self/ns/net")):
        same_copies()
        for folder in {a.folder for a in apps} | {"."}:
            install(folder)
        os.environ["OUTER_NETWORK"] = os.readlink("/proc/self/ns/net")
        os.environ["PATH"] += ":/usr/sbin"
        os.execvp("unshare", ["unshare", "--net", "--map-root-user", sys.executable, "-B", *sys.argv])
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    with ExitStack() as stack:
        cluster = stack.enter_context(closing(Cluster()))
        lead_to([cluster.agents[0]["redis"]])
        with ThreadPoolExecutor(AT_ONCE) as pool:
            sites = list(pool.map(lambda app: stack.enter_context(closing(Running(app, f"{HOST}:{PORT}", 1000))), apps))
        visits = lose_agent(cluster, {site: log_in(site) for site in sites})
    results = [judge(site.app, visits[site]) for site in sites]
    sys.exit(not all(results))


if __name__ == "__main__":
    main()
