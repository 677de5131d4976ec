"""Runs what Helm renders, as processes in the files of the Dockerfile's image."""
import base64
import json
import os
import random
import re
import shlex
import signal
from pathlib import Path

from commands import ROOT, eventually, run
from podman import ImageTest


class Container:
    """A command as process 1, with the image's user and read-only files, in the network namespace of an address."""

    def __init__(self, test, hostname, address, arguments, env, mounts):
        variables = test.image["Env"] + [f"{name}={value}" for name, value in env.items()]
        self.enter = ["env", "-i", *variables, "/usr/sbin/chroot", f"--userspec={test.image['User']}", f"{test.dir}/image"]
        binds = "".join(f"mount --bind {source} image{target}; " for target, source in mounts.items())
        self.process = test.start(hostname, [
            "ip", "netns", "exec", address, "unshare", "--mount", "--uts", "--pid", "--kill-child", "sh", "-ec",
            f"""hostname {hostname}; mount -o bind,ro image image; mount -t proc proc image/proc; mount --bind /dev/null image/dev/null
            {binds} exec {shlex.join(self.enter + test.image["Entrypoint"] + (arguments or test.image["Cmd"]))}""",
        ])
        self.pid = eventually(run, f"pgrep --parent {self.process.pid} --exact rondel", seconds=60)

    def exec(self, command):
        return run(["nsenter", "--all", "--target", self.pid, *self.enter, *command])

    def stop(self, how=signal.SIGTERM):
        os.kill(int(self.pid), how)
        return self.process.wait(120)


class Helm(ImageTest):
    def setUp(self):
        super().setUp()
        run("cp -a $(buildah mount $(buildah from --pull-never rondel)) image")
        self.image = json.loads(run("buildah inspect --type image rondel"))["Docker"]["config"]
        self.assertRegex(self.image["User"], "^[1-9]")

    def browse(self, *arguments):
        return super().browse("-H", "Host: shop.example.com", *arguments)  # one cookie for all addresses

    def install_chart(self):
        """Returns the objects that a kube-apiserver has after an install, and after an upgrade."""
        os.environ.update(KUBECONFIG=f"{self.dir}/kubeconfig", KUBECACHEDIR=f"{self.dir}/kube")
        run("openssl genrsa -out accounts.key; echo test,test,test,system:masters > tokens")
        etcd = self.start("etcd", ["etcd"])
        server = self.start("apiserver", """kube-apiserver --etcd-servers=http://127.0.0.1:2379 --cert-dir=. --advertise-address=10.0.0.1
            --service-cluster-ip-range=10.96.0.0/24 --token-auth-file=tokens --service-account-issuer=test
            --service-account-key-file=accounts.key --service-account-signing-key-file=accounts.key""".split())
        run("""kubectl config set-cluster test --server=https://10.0.0.1:6443 --certificate-authority=apiserver.crt
            kubectl config set-credentials test --token=test
            kubectl config set-context test --cluster=test --user=test --namespace=shop; kubectl config use-context test""")
        eventually(run, "curl -fsS --noproxy '*' --cacert apiserver.crt --oauth2-bearer test https://10.0.0.1:6443/readyz")
        run("kubectl create namespace shop; kubectl label namespace shop pod-security.kubernetes.io/warn=restricted")

        chart = f"{ROOT}/examples/helm/rondel"
        shop = ROOT / "examples/helm/shop.yaml"
        run(f"helm lint --strict {chart}")
        custom = "existingSecret=mine,replicas=5,storage.className=fast,env[0].name=A,volumes[0].name=v,podAnnotations.a=b,nodeSelector.a=b"
        for release in f"plain {chart}", f"shop {chart} -f {shop}", f"{'x' * 53} {chart} --set '{custom}'":
            run(f"helm template {release} | kubectl create --dry-run=server --validate=strict --warnings-as-errors -f -")

        Path("next.yaml").write_text(shop.read_text().replace("config: |", 'config: |\n  session { ttl = "1h" }'))
        versions = []
        for values in shop, "next.yaml":
            run(f"helm upgrade --install --no-hooks rondel {chart} -f {values}")  # no controller would run the job
            objects = json.loads(run("kubectl get statefulset,service,configmap,secret,pdb -o json"))["items"]
            versions.append({(o["kind"], o["metadata"]["name"]): o for o in objects})
        job = json.loads(run("helm get hooks rondel | kubectl create --dry-run=server -o json -f -"))
        self.upgrade_check = job["spec"]["template"]["spec"]["containers"][0]["command"]
        server.kill()
        etcd.kill()
        return versions

    def start_pod(self, objects, name, address):
        """Does a kubelet's work, and returns the pod's containers."""
        statefulset = objects["StatefulSet", "rondel"]["spec"]
        pod = statefulset["template"]["spec"]
        self.add_host(f"{name}.pods", address)
        for volume in pod["volumes"] + [claim["metadata"] for claim in statefulset["volumeClaimTemplates"]]:
            path = Path(f"{name}-{volume['name']}")
            run(f"install -d -m 2775 -g {pod['securityContext']['fsGroup']} {path} {path}/lost+found")
            if "configMap" in volume:
                run(f"mkdir -p {path}/..data")
                for file, text in objects["ConfigMap", volume["configMap"]["name"]]["data"].items():
                    run(f"cat > {path}/..data/{file}; ln -sf ..data/{file} {path}/", input=text)

        def value(source):
            if secret := source.get("secretKeyRef"):
                return base64.b64decode(objects["Secret", secret["name"]]["data"][secret["key"]]).decode()
            return {"metadata.name": name, "status.podIP": address}[source["fieldRef"]["fieldPath"]]

        def start(container):
            env = {variable["name"]: value(variable["valueFrom"]) for variable in container["env"]}
            arguments = [re.sub(r"\$\((\w+)\)", lambda match: env[match[1]], argument) for argument in container["args"]]
            mounts = {mount["mountPath"]: f"{name}-{mount['name']}" for mount in container.get("volumeMounts", [])}
            return Container(self, name, address, arguments, env, mounts)

        return [start(container) for container in pod["initContainers"] + pod["containers"]]

    def test_helm(self):
        with self.step("a kube-apiserver accepts the chart"):
            old, new = self.install_chart()
            statefulset = new["StatefulSet", "rondel"]["spec"]
            self.assertEqual(old["Secret", "rondel"]["data"], new["Secret", "rondel"]["data"])
            self.assertNotEqual(old["StatefulSet", "rondel"]["spec"]["template"], statefulset["template"])
            self.assertEqual([c["restartPolicy"] for c in statefulset["template"]["spec"]["initContainers"]], ["Always"])
            headless, front = (new["Service", name]["spec"] for name in (statefulset["serviceName"], "rondel"))
            self.assertTrue(headless["publishNotReadyAddresses"])
            for selector in headless["selector"], front["selector"], new["PodDisruptionBudget", "rondel"]["spec"]["selector"]["matchLabels"]:
                self.assertEqual(selector, statefulset["template"]["metadata"]["labels"])

        spec = statefulset["template"]["spec"]["containers"][0]
        ports = {port["name"]: port["containerPort"] for port in spec["ports"]}
        names = [f"rondel-{i}" for i in range(statefulset["replicas"])]
        free = (f"10.0.0.{i}" for i in range(21, 99))
        pods, endpoints = {}, {}

        def probe(kind, address):
            get = spec[kind]["httpGet"]
            eventually(run, f"curl -fsS --noproxy '*' --max-time 5 'http://{address}:{ports[get['port']]}{get['path']}'")

        def start(objects, group):
            addresses = {name: next(free) for name in group}
            for name, address in addresses.items():
                pods[name] = self.start_pod(objects, name, address)
                probe("startupProbe", address)  # also before there is a cluster
                probe("livenessProbe", address)
            for name, address in addresses.items():
                probe("readinessProbe", address)
                endpoints[name] = address

        def stop(name):
            address = endpoints.pop(name)
            shop, agent = pods.pop(name)
            agent.exec(spec["lifecycle"]["preStop"]["exec"]["command"])
            self.assertEqual(agent.stop(), 0)
            shop.stop()
            run(f"ip link delete to{address}")

        def site():
            return f"http://{random.choice(list(endpoints.values()))}:{front['ports'][0]['targetPort']}"

        def check_members():
            for command in ["members"], ["operator", "raft", "list-peers"]:
                listed = pods[names[0]][-1].exec(["rondel", *command])
                self.assertCountEqual(re.findall(r"(10\.0\.0\.\d+):", listed), endpoints.values())

        with self.step("the pods find each other by SRV records"):
            self.serve_dns(*(
                f"--srv-host=_{port['name']}._{port['protocol']}.{statefulset['serviceName']}.shop.svc.cluster.local,{name}.pods,{port['port']}"
                for port in headless["ports"] for name in names
            ))
            start(old, names)
            eventually(self.browse, site() + "/cart.json")
            self.assertNotIn("configuration warning", Path("rondel-0.log").read_text())

        with self.step("an upgrade may begin"):
            pods[names[0]][-1].exec([*self.upgrade_check[:-1], endpoints[names[1]]])

        with self.step("a rolling update changes every address, and fails no request"):
            with self.shopping(site):
                for name in reversed(names):
                    stop(name)
                    start(new, [name])
            eventually(check_members)
            print(f"({self.teas} requests)", end="")

        with self.step("the cluster returns when all pods are killed and get new addresses"):
            for name in names:
                run(f"ip link delete to{endpoints.pop(name)}")
                for container in pods[name]:
                    container.stop(signal.SIGKILL)
            start(new, names)
            eventually(check_members)
            eventually(self.browse, site() + "/cart.json")
