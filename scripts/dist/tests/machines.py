"""The three Debian systems of the install page, each with its own systemd and a throw-away disk."""
import json
import re
import resource
import shlex
import tempfile
from pathlib import Path

from commands import ROOT, eventually, run
from network import NetworkTest

MACHINES = ["10.0.0.11", "10.0.0.12", "10.0.0.13"]
SITE = "https://shop.example.com"

# These stand in for ssh and scp. They reach a user who needs sudo.
REMOTE = r"""
ssh() {
    [ "$1" != -t ] || shift
    nsenter --all --target "$(cat "$1.init")" env -i setpriv --reuid=admin --regid=admin --init-groups --reset-env \
        bash -lec "cd; ${*:2}"
}
scp() {
    local to=${!#} file
    for file in "${@:1:$#-1}"; do
        [ "$file" = -p ] || ssh "${to%:*}" "cat > $([ -n "${to#*:}" ] && echo "${to#*:}" || basename "$file")" < "$file"
    done
}
break() { exit 1; } # a loop that ends early has failed
"""


def blocks(page, section):
    """Returns the commands and files that a section of a page shows."""
    text = (ROOT / f"website/content/docs/{page}.md").read_text().split(f"\n## {section}\n")[1].split("\n## ")[0]
    return re.findall(r"```\w+\n(.*?)```", text, re.DOTALL)


def package(directory, prepare):
    run(f"mkdir {directory}; {prepare}; {ROOT}/scripts/dist/package.sh {ROOT}/bin/rondel amd64 {directory}")


class MachinesTest(NetworkTest):
    def setUp(self):
        super().setUp()
        self.inits = {}
        run("mount -t cgroup2 cgroup2 /sys/fs/cgroup; mount --make-rshared /run")
        self.addCleanup(run, "umount /sys/fs/cgroup")
        self.cgroup = tempfile.mkdtemp(prefix="rondel-test-", dir="/sys/fs/cgroup")
        self.addCleanup(eventually, run, f"find {self.cgroup} -type d -delete")

    def disk(self, name):
        run(f"""mkdir {name} {name}.upper {name}.work
            mount -t overlay -o lowerdir=$CACHE/debian,upperdir={name}.upper,workdir={name}.work overlay {name}""")

    def boot(self, machine):
        cgroup = tempfile.mkdtemp(dir=self.cgroup)
        files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        nspawn = self.start(machine, ["sh", "-c", f"""echo $$ > {cgroup}/cgroup.procs && exec systemd-nspawn --boot -D {machine} \
            --machine=web{machine[-1]} --register=no --keep-unit --link-journal=no --resolv-conf=off --rlimit=NOFILE={files} \
            --capability=CAP_NET_ADMIN --console=passive --network-namespace-path=/run/netns/{machine}"""])
        self.addCleanup(run, f"echo 1 > {cgroup}/cgroup.kill")
        self.inits[machine] = nspawn, eventually(run, f"grep -m1 . {cgroup}/payload/init.scope/cgroup.procs", seconds=60)
        Path(f"{machine}.init").write_text(self.inits[machine][1])
        eventually(self.on, machine, "systemctl is-active multi-user.target")

    def here(self, script):
        """Runs commands on the reader's computer."""
        return run(f"PATH={ROOT}/bin:$PATH\n{REMOTE}\n{script}")

    def paste(self, machine, script):
        """Runs commands as the reader on a machine."""
        return self.here(f"ssh {machine} {shlex.quote(script)}")

    def on(self, machine, script):
        """Runs commands as root on a machine."""
        return run(["nsenter", "--all", "--target", self.inits[machine][1], "env", "-i", "bash", "-lec", f"cd /root\n{script}"])

    def logs(self):
        return super().logs() + run('for m in 10.0.0.1?; do journalctl -D $m/var/log/journal -u rondel -o cat -n 30 || true; done')

    def browse(self, *arguments):
        return super().browse("--cacert", "root.pem", "--resolve", "shop.example.com:443:10.0.0.100", "--connect-timeout", "10", *arguments)

    def start_ca(self):
        run("openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=test -addext subjectAltName=IP:10.0.0.1 -keyout ca.key -out ca.pem")
        Path("pebble.json").write_text(json.dumps({"pebble": {
            "listenAddress": "10.0.0.1:443", "managementListenAddress": "10.0.0.1:15000",
            "certificate": "ca.pem", "privateKey": "ca.key", "httpPort": 80, "tlsPort": 443,
        }}))
        self.start("pebble", ["env", "PEBBLE_VA_NOSLEEP=1", "pebble", "-config=pebble.json", "-dnsserver=10.0.0.1:53"])
        eventually(run, "curl -fsS --noproxy '*' --cacert ca.pem -o root.pem https://10.0.0.1:15000/roots/0")

    def install(self):
        """Follows the install page from empty machines to a site."""
        config, prepare, install, wait = blocks("install", "Three machines")
        self.assertLessEqual(len(re.findall(r"\n|&&|;", install + wait)), 5)

        with self.step("three empty machines boot"):
            self.serve_dns("--host-record=shop.example.com,10.0.0.100")
            self.start_ca()
            for m in MACHINES:
                self.add_host(f"web{m[-1]}", m)
                self.disk(m)
                run(f"""cp resolv.conf {m}/etc/; echo web{m[-1]} > {m}/etc/hostname; : > {m}/etc/machine-id; cp ca.pem {m}/etc/ssl/certs/
                    echo RONDEL_PROXY_ACME_DIRECTORY=https://10.0.0.1/dir > {m}/etc/default/rondel
                    echo 'admin ALL=(ALL) NOPASSWD: ALL' > {m}/etc/sudoers.d/admin; chroot {m} useradd -m admin""")
                self.boot(m)

        with self.step("the page's commands lead to a site"):
            Path("site.hcl").write_text(config)
            self.here(f"ln -s {ROOT}/bin/packages dist\n{prepare}")
            for m in MACHINES:
                self.paste(m, install)
            self.paste(MACHINES[0], wait)
            eventually(self.browse, f"{SITE}/cart.json")
            for m in MACHINES:  # one orders the certificate, and the others ask for it once a second
                eventually(self.browse, "--connect-to", f"::{m}:", f"{SITE}/cart.json")
            self.buy(SITE)
            self.assertIn(f"Location: {SITE}/", self.browse("-i", "-H", "Host: shop.example.com", "http://10.0.0.100/"))
