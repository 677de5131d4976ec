# shellcheck shell=bash
# Sourced by the clients' tests. It exports TEST_CLUSTER, the binary that starts agents, and
# RELEASED_CLIENTS, the folder api/ of the release whose sessions the clients must read.
root="$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)"
release=d9758204

if [ -z "${TEST_CLUSTER:-}" ]; then
	export TEST_CLUSTER="$root/bin/test-cluster"
	"${GO:-go}" -C "$root" build -o "$TEST_CLUSTER" ./scripts/clients/cluster
fi
export RELEASED_CLIENTS="$root/bin/clients-$release"
if [ ! -d "$RELEASED_CLIENTS/python" ]; then
	if ! git -C "$root" cat-file -e "$release"; then
		echo "the clients' tests need commit $release: git fetch --unshallow" >&2
		exit 1
	fi
	mkdir -p "$RELEASED_CLIENTS"
	git -C "$root" archive "$release:api" java node php python | tar -x -C "$RELEASED_CLIENTS"
fi
