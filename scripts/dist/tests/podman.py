"""Podman in place of a Docker engine: Docker's Compose talks to its API, and `docker` runs one of the two."""
import os
import resource
import subprocess
from pathlib import Path
from threading import Event, Thread

from commands import eventually, run
from images import build_rondel
from network import NetworkTest

DOCKER = """#!/bin/sh
[ "$1" = compose ] || exec podman "$@"
shift
exec docker-compose "$@"
"""

# Podman leaves health checks to systemd's timers. And its bridge takes the MAC address of a container, unless one is set:
# when that changes, the other containers lose their DNS server for many seconds.
CHORES = """
ip -brief link show type bridge | while read -r name _ mac _; do ip link set "$name" address "$mac"; done
podman ps -q --filter health=starting --filter health=unhealthy | xargs -rn 1 podman healthcheck run
"""


class ImageTest(NetworkTest):
    """Has the image `rondel`, in a storage of its own."""

    def setUp(self):
        super().setUp()
        # Podman's default limits exceed the hard limits of some machines.
        files, processes = (min(resource.getrlimit(kind)[1] % 2**63, 16384) for kind in (resource.RLIMIT_NOFILE, resource.RLIMIT_NPROC))
        run("mount -t tmpfs tmpfs /dev/shm")  # for Podman's locks
        self.addCleanup(run, "umount --lazy /dev/shm")
        Path("storage.conf").write_text(f'[storage]\ndriver = "overlay"\ngraphroot = "{self.dir}/storage"\nrunroot = "{self.dir}/running"\n')
        Path("containers.conf").write_text(f"""
            [containers]
            default_ulimits = ["nofile={files}:{files}", "nproc={processes}:{processes}"]
            log_driver = "k8s-file"
            http_proxy = false
            [engine]
            runtime = "runc"
            cgroup_manager = "cgroupfs"
            events_logger = "file"
            [network]
            network_backend = "netavark"
            network_config_dir = "{self.dir}/networks"
        """)
        os.environ.update(CONTAINERS_CONF=f"{self.dir}/containers.conf", CONTAINERS_STORAGE_CONF=f"{self.dir}/storage.conf")
        build_rondel()


class PodmanTest(ImageTest):
    def setUp(self):
        super().setUp()
        run("mkdir bin; cat > bin/docker; chmod +x bin/docker", input=DOCKER)
        os.environ.update(PATH=f"{self.dir}/bin:{os.environ['PATH']}", DOCKER_HOST=f"unix://{self.dir}/podman.sock", no_proxy="*")
        run("mount --bind resolv.conf /etc/resolv.conf")
        self.addCleanup(run, "umount /etc/resolv.conf")
        self.serve_dns("--bind-interfaces", "--listen-address=10.0.0.1")
        self.start("podman", ["podman", "system", "service", "--time=0", os.environ["DOCKER_HOST"]])
        eventually(run, "podman --remote --url $DOCKER_HOST version")
        self.addCleanup(run, "podman stop --all --time 0; podman ps -aq | xargs -rn 1 podman rm --force --depend --ignore")
        done = Event()
        timer = Thread(target=self.look_after_containers, args=[done])
        timer.start()
        self.addCleanup(timer.join)
        self.addCleanup(done.set)

    def look_after_containers(self, done):
        while not done.wait(1):
            subprocess.run(["bash", "-c", CHORES], capture_output=True, check=False)  # containers come and go meanwhile

    def logs(self):
        each = "for c in $(podman ps -a --format '{{.Names}}'); do echo \"== $c\"; podman logs --tail 25 $c 2>&1; done"
        return super().logs() + run("podman ps -a; " + each)
