"""A network without a way out, with a DNS server and a customer of the shop at 10.0.0.1."""
import json
import os
import subprocess
import unittest
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path
from threading import Event

from commands import run


class NetworkTest(unittest.TestCase):
    def setUp(self):
        assert os.getpid() == 1, "this test needs the namespaces of scripts/dist/test.sh"
        run("""mount -t tmpfs -o mode=755 tmpfs /run; mkdir -p /run/test/names
            ip link set lo up; ip link add lan address 02:00:00:00:00:01 up type bridge; ip address add 10.0.0.1/24 dev lan""")
        self.addCleanup(run, "ip link delete lan; umount --lazy /run", cwd="/")
        self.dir = Path("/run/test")
        os.chdir(self.dir)
        Path("resolv.conf").write_text("nameserver 10.0.0.1\n")
        self.teas = 0

    @contextmanager
    def step(self, title):
        """Shows progress, and the logs after a failure."""
        print(f"\n  {title}", end=" ", flush=True)
        try:
            yield
        except Exception:
            print(self.logs())
            raise

    def logs(self):
        return run("tail -n 25 *.log || true")

    def start(self, name, command, **options):
        with open(f"{name}.log", "a") as log:
            process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, **options)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def serve_dns(self, *records):
        self.dns = self.start("dns", [
            "dnsmasq", "--no-daemon", "--conf-file=/dev/null", "--no-resolv", "--no-hosts", "--local=/#/", f"--addn-hosts={self.dir}/names", *records,
        ])

    def add_host(self, name, address):
        """Creates a network namespace, which is named after its address, and points the name at it."""
        run(f"""ip netns add {address}; ip link add to{address} up master lan type veth peer eth0 netns {address}
            ip -n {address} address add {address}/24 dev eth0; ip -n {address} link set eth0 up; ip -n {address} link set lo up
            echo {address} {name} > names/{name}; kill -HUP {self.dns.pid}""")

    def browse(self, *arguments):
        return run(["curl", "-sS", "--fail-with-body", "--noproxy", "*", "--max-time", "30", "-b", "cookies", "-c", "cookies", *arguments])

    def buy(self, site):
        """Adds one tea to the cart, which must have all earlier ones. It is safe to repeat after a failure."""
        cart = json.loads(self.browse("-d", "item=tea", "-H", f"Idempotency-Key: tea-{self.teas}", f"{site}/add"))
        self.assertEqual(cart["Value"], self.teas + 1)
        self.teas += 1

    @contextmanager
    def shopping(self, site):
        """Buys at site() until the block ends. No request may fail."""
        done = Event()

        def shop():
            while not done.wait(0.1):
                self.buy(site())
            self.buy(site())

        with ThreadPoolExecutor() as pool:
            result = pool.submit(shop)
            try:
                yield
            finally:
                done.set()
            result.result()
