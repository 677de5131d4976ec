#!/usr/bin/env bash
# Usage: scripts/dist/test.sh packages|containers|kubernetes [ARGUMENTS OF unittest]
# Installs the tools of a test, and runs it on bin/rondel. The test has its own network, mounts and
# processes, so it reaches no other machine and leaves nothing running. It needs root on Debian.
set -euo pipefail
cd "$(dirname "$0")/../.."
export CACHE="${XDG_CACHE_HOME:-$HOME/.cache}/rondel/dist"

fail() {
	echo "$*" >&2
	exit 1
}

# system PACKAGE... installs Debian packages.
system() {
	dpkg -s "$@" >/dev/null 2>&1 && return
	scripts/retry.sh apt-get update -qq
	DEBIAN_FRONTEND=noninteractive scripts/retry.sh apt-get install -qqy --no-install-recommends "$@" >/dev/null
}

# cached DIRECTORY COMMAND... fills a directory by a command, unless this command has filled it.
cached() {
	[ "$(cat "$1.done" 2>/dev/null)" != "$*" ] || return 0
	rm -rf "$1"
	scripts/retry.sh "${@:2}" >/dev/null
	echo "$*" >"$1.done"
}

# conda NAME PACKAGE... installs packages of conda-forge into $CACHE/NAME.
conda() {
	command -v micromamba >/dev/null || fail "Compose, Node, Helm and Kubernetes come from conda-forge: install micromamba"
	cached "$CACHE/$1" micromamba create -qy -p "$CACHE/$1" --override-channels -c conda-forge "${@:2}"
}

# express installs Node and the packages of examples/express.
express() {
	conda node nodejs=22
	cached "$CACHE/express" env PATH="$CACHE/node/bin:/usr/bin:/bin" sh -ec "mkdir $CACHE/express; cp examples/express/package.json $CACHE/express
		cd $CACHE/express; npm install # $(cksum <examples/express/package.json)"
}

[ "$(id -u)" = 0 ] || fail "this test creates namespaces: run it as root"
mkdir -p "$CACHE"
system curl dnsmasq-base iproute2 openssl python3
case "${1:-}" in
packages)
	tests=(test_packages test_guides)
	system debootstrap pebble rpm systemd-container
	cached "$CACHE/debian" sh -ec "debootstrap --variant=minbase --include=systemd,dbus,sudo,curl,ca-certificates,iproute2 bookworm $CACHE/debian
		chroot $CACHE/debian sh -c 'apt-get update && apt-get install -y --download-only php-fpm php-redis ufw'" # the machines have no network
	rm -rf bin/packages && mkdir bin/packages
	scripts/dist/package.sh bin/rondel "$("${GO:-go}" env GOARCH)" bin/packages
	;;
containers)
	tests=(test_compose)
	system aardvark-dns buildah busybox-static iptables netavark nginx podman procps redis-server runc
	conda tools docker-compose=5.5.1
	express
	PATH="$CACHE/tools/bin:$PATH"
	;;
kubernetes)
	tests=(test_chart test_kubernetes)
	system aardvark-dns buildah busybox-static catatonit conntrack containerd containernetworking-plugins iptables netavark procps prometheus redis-server runc
	conda kubernetes coredns=1.8.4 etcd=3.4.16 kubernetes-helm=4.2.0 kubernetes-{client,node,server}=1.34.3
	express
	cached "$CACHE/release" sh -ec "mkdir $CACHE/release; git archive $LAST_RELEASE | tar -xC $CACHE/release
		CGO_ENABLED=0 ${GO:-go} build -C $CACHE/release -o rondel ."
	PATH="$CACHE/kubernetes/bin:$PATH"
	;;
*) fail "name a test: packages, containers or kubernetes" ;;
esac

cd scripts/dist/tests
exec unshare --net --pid --mount-proc --kill-child /usr/bin/python3 -B -m unittest -v "${tests[@]}" "${@:2}"
