"""A Kubernetes of one node in the test's network, with the images of the guide."""
import json
import os
import shutil
import subprocess
import tempfile
from pathlib import Path

from commands import ROOT, eventually, run
from images import stand_in
from podman import ImageTest

CHART = ROOT / "examples/helm/rondel"
IMAGE = "--set image.repository=registry.example.com/rondel,image.tag=v1"
CACHE = Path(os.environ["CACHE"])


class KubernetesTest(ImageTest):
    def setUp(self):
        super().setUp()
        node = Path(tempfile.mkdtemp())  # on a disk, unlike self.dir
        self.addCleanup(shutil.rmtree, node)
        self.addCleanup(run, "ip link delete cni0; iptables -F; iptables -t nat -F; conntrack -F")
        os.environ.update(KUBECONFIG=f"{node}/kubeconfig", KUBECACHEDIR=f"{node}/cache", no_proxy="*", NO_PROXY="*")
        stand_in("pause", "program /usr/bin/catatonit || true", "catatonit -P")
        run(f"buildah push pause docker-archive:{node}/pause.tar:pause:latest")
        process = self.start("node", [ROOT / "scripts/dist/kubernetes-node.sh", node])
        self.addCleanup(process.wait)
        self.addCleanup(process.terminate)
        eventually(run, "grep -x ready node.log")
        self.load("rondel", "registry.example.com/rondel:v1")

    def load(self, image, name):
        run(f"rm -f image.tar; buildah push {image} docker-archive:image.tar:{name}; ctr -n k8s.io images import image.tar")

    def logs(self):
        each = 'for p in $(kubectl get pods -o name); do echo "== $p"; kubectl logs --all-containers --tail 30 $p 2>&1 || true; done'
        return super().logs() + run(f"kubectl get pods -o wide; kubectl get events | tail -20; {each}")

    def get(self, what):
        return json.loads(run(f"kubectl get {what} -o json"))

    def address(self, service):
        return eventually(self.get, f"service {service}")["spec"]["clusterIP"]

    def rondel(self, command):
        return run(f"kubectl exec rondel-0 -c rondel -- rondel {command}")

    def members(self):
        return [m for m in json.loads(self.rondel("members -format=json")) if m["Status"] != "left"]

    def await_size(self, size):
        """Waits until exactly this many pods run, are ready, and form a healthy cluster in which nobody has failed."""
        def check():
            pods = self.get("pods -l app.kubernetes.io/name=rondel")["items"]
            self.assertEqual(len(pods), size)
            if size > 0:
                run("kubectl rollout status statefulset/rondel --timeout=5s")
                self.assertEqual([m["Status"] for m in self.members()], ["alive"] * size)
                self.rondel("health")
        eventually(check, seconds=400)

    def kill_all(self):
        """Kills all agents at once, as a power cut does. The test has its own processes, so it finds no others."""
        before = sum(c["restartCount"] for c in self.containers())
        subprocess.run(["pkill", "-KILL", "--full", "^rondel agent"], check=True)
        eventually(lambda: self.assertGreaterEqual(sum(c["restartCount"] for c in self.containers()), before + len(self.containers())))

    def containers(self):
        pods = self.get("pods -l app.kubernetes.io/name=rondel")["items"]
        return [container for pod in pods for container in pod["status"].get("containerStatuses", [])[:1]]
