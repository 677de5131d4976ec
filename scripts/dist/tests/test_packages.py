"""Tests the packages on the machines of the install page."""
import json
import os
import signal
from pathlib import Path

from commands import ROOT, eventually, run
from machines import MACHINES, SITE, MachinesTest, package

SANDBOX = """
proxy {
  access_log { path = "/var/log/rondel/access.log" }
}
service "socket" { socket = "/run/app/sock" }
route "socket" {
  path   = "/remove"
  buffer = "10MiB"
}
route "srv" {
  path = "/a"
  files { root = "/srv" }
}
route "www" {
  path = "/b"
  files { root = "/var/www" }
}
"""


class Packages(MachinesTest):
    def test_install_page(self):
        self.install()
        first = MACHINES[0]

        with self.step("the unit is hardened, and lets the agent work"):
            self.assertEqual(self.on(first, "stat -c %U /proc/$(systemctl show -P MainPID rondel)"), "rondel")
            print(self.on(first, "systemd-analyze security --threshold=30 rondel").splitlines()[-1], end="")
            self.assertEqual(self.on(first, "systemd-analyze verify --man=no rondel.service rondel.socket 2>&1"), "")
            self.assertNotIn("configuration warning", self.on(first, "journalctl -u rondel"))
            self.check_sandbox(first)
            self.assertNotRegex(self.on(first, "journalctl -u rondel"), "not permitted|permission denied|read-only")

        with self.step("a reload reports a bad configuration"):
            self.on(first, "echo nonsense = 1 > /etc/rondel.d/bad.hcl; ! systemctl reload rondel")
            self.on(first, "rm /etc/rondel.d/bad.hcl; systemctl reload rondel")

        with self.step("an upgrade fails no request"):
            package("next", "export VERSION=99.0.0")
            with self.shopping(lambda: SITE):
                for m in MACHINES:
                    run(f"cp next/*.deb {m}/tmp.deb")
                    pid = self.on(m, "echo '# mine' >> /etc/rondel.d/rondel.hcl; systemctl show -P MainPID rondel")
                    self.assertIn("systemctl restart rondel", self.on(m, "apt install -y /tmp.deb"))
                    self.assertEqual(self.on(m, "systemctl show -P MainPID rondel"), pid)
                    self.on(m, "systemctl restart rondel; rondel health -wait; grep mine /etc/rondel.d/rondel.hcl")

        with self.step("the cart survives the machine with the address, which boots again"):
            [holder] = [m for m in MACHINES if "10.0.0.100" in run(f"ip -n {m} address")]
            run(f"ip link set to{holder} down")
            nspawn, init = self.inits[holder]
            os.kill(int(init), signal.SIGKILL)
            nspawn.wait()
            eventually(self.buy, SITE)
            run(f"ip link set to{holder} up")
            self.boot(holder)
            self.on(holder, "systemctl is-active rondel; rondel health -wait")

        with self.step("a removal keeps configuration and data"):
            self.on(first, "apt remove -y rondel; test ! -e /usr/bin/rondel; grep mine /etc/rondel.d/rondel.hcl")
            self.assertNotRegex(self.on(first, "ss -ltn; find /etc/systemd"), ":443|:8702|rondel")
            kept = "find /var/lib/rondel /etc/rondel.d/site.hcl -type f -user rondel -exec md5sum {} +"
            before = self.on(first, kept)
            self.assertIn("/raft/", before)
            self.on(first, "apt purge -y rondel")
            self.assertEqual(self.on(first, kept), before)

        with self.step("installed again, the agent returns, and opens ports 80 and 443 without the socket unit"):
            self.on(first, "apt install -y /tmp.deb; systemctl start rondel; rondel health -wait")
            self.assertEqual(self.on(first, "rondel members").count("alive"), 3)
            cart = self.browse("--connect-to", f"::{first}:", f"{SITE}/cart.json")
            self.assertEqual(json.loads(cart)["Attributes"], {"tea": self.teas})

    def check_sandbox(self, machine):
        """Uses files, a socket with the permissions of php-fpm's, a temporary file, an access log and /proc."""
        Path(machine, "etc/rondel.d/sandbox.hcl").write_text(SANDBOX)
        self.on(machine, """for d in /srv/a /var/www/b; do echo $d | install -D -g www-data -m 640 /dev/stdin $d/file.txt; done
            systemd-run --socket-property={ListenStream=/run/app/sock,SocketGroup=www-data,SocketMode=0660} \
                /lib/systemd/systemd-socket-proxyd 127.0.0.1:8080
            systemctl reload rondel""")
        there = ["--connect-to", f"::{machine}:"]
        self.assertEqual(self.browse(*there, f"{SITE}/a/file.txt", f"{SITE}/b/file.txt"), "/srv/a\n/var/www/b")
        Path("upload").write_text(f"padding={'x' * 5_000_000}&item=cake")
        eventually(self.browse, *there, "-d", "@upload", f"{SITE}/remove", seconds=30)
        eventually(self.on, machine, "grep /remove /var/log/rondel/access.log")
        self.assertRegex(self.on(machine, "rondel members"), r"[1-9]\d*%")
        self.on(machine, "rm /etc/rondel.d/sandbox.hcl; systemctl reload rondel")

    def test_reproducible(self):
        package("again", "umask 077; export TZ=Asia/Tokyo")
        run(f"diff -r again {ROOT}/bin/packages")

    def test_rpm(self):
        self.disk("root")
        package("next", "export VERSION=99.0.0")
        rpm = f"rpm --root {self.dir}/root --nodeps"  # its database does not know Debian's programs
        run(f"{rpm} --install {ROOT}/bin/packages/*.rpm")
        self.assertEqual(run("chroot root stat -c '%U:%G %a' /etc/rondel.d /var/lib/rondel"), "root:rondel 750\nrondel:rondel 700")
        run("""cd root; ls usr/share/{man/man1/rondel-agent.1.gz,bash-completion/completions/rondel,zsh/site-functions/_rondel}
            sed -Ei 's/^#([a-z}]|  [a-z}]|    )/\\1/' etc/rondel.d/rondel.hcl; touch var/lib/rondel/data; chroot . systemctl enable rondel
            RONDEL_INSECURE=true chroot --userspec=rondel . rondel validate /etc/rondel.d""")
        run(f"{rpm} --upgrade next/*.rpm; grep ^retry_join root/etc/rondel.d/rondel.hcl; chroot root systemctl is-enabled rondel")
        run(f"{rpm} --erase rondel; cd root; test ! -e usr/bin/rondel; ls var/lib/rondel/data etc/rondel.d/rondel.hcl.rpmsave")
