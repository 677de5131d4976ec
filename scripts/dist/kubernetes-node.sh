#!/usr/bin/env bash
# Usage: scripts/dist/kubernetes-node.sh DIRECTORY
# Runs a Kubernetes of one node until it gets SIGTERM, and prints "ready" when it runs. The node has its own mounts,
# processes and cgroups. It uses the caller's network, which must be that of a test: a bridge "lan" with 10.0.0.1.
# It needs root, cgroup v1, and the image of the pods' sandbox in DIRECTORY/pause.tar.
set -euo pipefail
self=$(realpath "$0")
cd "$1"
controllers="cpu cpuacct cpuset memory devices freezer blkio pids systemd"

if [ $$ != 1 ]; then
	# The node's cgroups stay below the caller's, so the caller's limits still hold.
	groups=()
	for c in $controllers; do
		parent=/sys/fs/cgroup/$c$(grep -E "[:=]$c:" /proc/self/cgroup | cut -d: -f3)
		group=$(mktemp -d "$parent/kubernetes.XXXXXX")
		groups+=("$group")
		[ "$c" != cpuset ] || for f in cpus mems; do cat "$parent/cpuset.$f" >"$group/cpuset.$f"; done
	done
	(
		for group in "${groups[@]}"; do echo $BASHPID >"$group/cgroup.procs"; done
		exec unshare --mount --pid --cgroup --uts --ipc --mount-proc --kill-child "$self" .
	) &
	node=$! status=0
	trap : TERM INT # a signal only ends the wait
	wait "$node" || status=$?
	kill -KILL "$node" 2>/dev/null || true
	for _ in $(seq 30); do
		if find "${groups[@]}" -depth -type d -delete 2>/dev/null; then break; fi
		sleep 1
	done
	exit "$status"
fi

hostname node
mkdir -p lib log cni
mount --bind lib /var/lib
mount --bind log /var/log
echo "nameserver 10.0.0.1" >resolv.conf && mount --bind resolv.conf /etc/resolv.conf
mount -t sysfs sysfs /sys
mount -t tmpfs -o mode=755 tmpfs /sys/fs/cgroup
for c in $controllers; do
	mkdir "/sys/fs/cgroup/$c"
	mount -t cgroup -o "${c/systemd/none,name=systemd}" cgroup "/sys/fs/cgroup/$c"
done
# The kubelet would change these for the whole machine, so it sees files with the values that it wants.
for s in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
	echo "${s#*=}" >"${s//\//.}"
	mount --bind "${s//\//.}" "/proc/sys/${s%=*}"
done
mount --make-rshared /

ip link add cni0 address 02:00:00:00:00:02 up type bridge
ip route add 10.96.0.0/16 dev lan
sysctl -qw net.ipv4.ip_forward=1 net.bridge.bridge-nf-call-iptables=1
export KUBECONFIG=$PWD/kubeconfig no_proxy='*' NO_PROXY='*'

token=$(openssl rand -hex 16)
echo "$token,admin,admin,system:masters" >tokens.csv
openssl genrsa -out accounts.key 2048 2>/dev/null
cat >kubeconfig <<END
{apiVersion: v1, kind: Config, current-context: test,
 clusters: [{name: test, cluster: {server: "https://10.0.0.1:6443", certificate-authority: certs/apiserver.crt}}],
 users: [{name: test, user: {token: "$token"}}], contexts: [{name: test, context: {cluster: test, user: test}}]}
END
cat >cni/pods.conflist <<END
{"cniVersion": "1.0.0", "name": "pods", "plugins": [{"type": "bridge", "bridge": "cni0", "isDefaultGateway": true,
 "hairpinMode": true, "ipam": {"type": "host-local", "subnet": "10.244.0.0/22"}}]}
END
cat >containerd.toml <<END
version = 2
[plugins."io.containerd.internal.v1.opt"]
path = "$PWD/opt"
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "docker.io/library/pause:latest"
restrict_oom_score_adj = true # as in a rootless node: ask for no protection from the OOM killer
disable_apparmor = true
[plugins."io.containerd.grpc.v1.cri".cni]
bin_dir = "/usr/lib/cni"
conf_dir = "$PWD/cni"
END
cat >kubelet.yaml <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication: {anonymous: {enabled: true}, webhook: {enabled: false}}
authorization: {mode: AlwaysAllow}
containerRuntimeEndpoint: unix:///run/containerd/containerd.sock
cgroupDriver: cgroupfs
clusterDNS: [10.0.0.1]
clusterDomain: cluster.local
resolvConf: ""
failSwapOn: false
oomScoreAdj: 0
maxOpenFiles: $(ulimit -Hn)
protectKernelDefaults: true
evictionHard: {memory.available: 100Mi}
imageGCHighThresholdPercent: 100
volumePluginDir: $PWD/plugins
END
printf '.:53 {\n bind 10.0.0.1\n kubernetes cluster.local {\n  kubeconfig %s\n }\n}\n' "$KUBECONFIG" >Corefile

start() { "$@" >"log/$1.log" 2>&1 & }
start containerd --config containerd.toml
start etcd --data-dir /run/etcd
start kube-apiserver --etcd-servers=http://127.0.0.1:2379 --advertise-address=10.0.0.1 --cert-dir=certs \
	--feature-gates=SizeBasedListCostEstimate=false --kubelet-preferred-address-types=InternalIP \
	--token-auth-file=tokens.csv --authorization-mode=RBAC --service-cluster-ip-range=10.96.0.0/16 \
	--service-account-key-file=accounts.key --service-account-signing-key-file=accounts.key --service-account-issuer=test
until kubectl get --raw /readyz >/dev/null 2>&1; do sleep 1; done

ctr -n k8s.io images import pause.tar >/dev/null
start kube-controller-manager --kubeconfig=kubeconfig --leader-elect=false --secure-port=0 \
	--service-account-private-key-file=accounts.key --root-ca-file=certs/apiserver.crt --flex-volume-plugin-dir=plugins
start kube-scheduler --kubeconfig=kubeconfig --leader-elect=false --secure-port=0
start kubelet --kubeconfig=kubeconfig --config=kubelet.yaml --node-ip=10.0.0.1 --node-labels=topology.kubernetes.io/zone=zone-a
start kube-proxy --kubeconfig=kubeconfig --proxy-mode=iptables --cluster-cidr=10.244.0.0/22 --conntrack-max-per-core=0 --oom-score-adj=0
start coredns -conf Corefile

# There is no provisioner, so claims bind to these directories. A released one is not used again. The scheduler binds
# them, since it can miss a claim that is bound while it looks at the pod, and then waits five minutes.
kubectl create -f - >/dev/null <<END
---
{apiVersion: storage.k8s.io/v1, kind: StorageClass, provisioner: kubernetes.io/no-provisioner, volumeBindingMode: WaitForFirstConsumer,
 metadata: {name: local, annotations: {storageclass.kubernetes.io/is-default-class: "true"}}}
END
for i in $(seq 30); do
	mkdir -p "volumes/v$i"
	cat <<END
---
{apiVersion: v1, kind: PersistentVolume, metadata: {name: v$i}, spec: {capacity: {storage: 8Gi}, accessModes: [ReadWriteOnce],
 storageClassName: local, local: {path: "$PWD/volumes/v$i"},
 nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [node]}]}]}}}}
END
done | kubectl create -f - >/dev/null
until kubectl wait --for=condition=Ready node/node >/dev/null 2>&1 && kubectl get serviceaccount default >/dev/null 2>&1; do sleep 1; done
echo ready
wait
