# shellcheck shell=bash
# Sourced by the clients' tests. It exports TEST_CLUSTER, the binary that starts agents. RELEASED_CLIENTS and
# PREVIOUS_CLIENTS are the folder api/ of two releases whose sessions the clients must read.
root="$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)"

if [ -z "${TEST_CLUSTER:-}" ]; then
	export TEST_CLUSTER="$root/bin/test-cluster"
	"${GO:-go}" -C "$root" build -o "$TEST_CLUSTER" ./scripts/clients/cluster
fi
export RELEASED_CLIENTS="$root/bin/clients-d9758204" PREVIOUS_CLIENTS="$root/bin/clients-e4bf5682"
for clients in "$RELEASED_CLIENTS" "$PREVIOUS_CLIENTS"; do
	[ ! -d "$clients/python" ] || continue
	release=${clients##*-}
	if ! git -C "$root" cat-file -e "$release"; then
		echo "the clients' tests need commit $release: git fetch --unshallow" >&2
		exit 1
	fi
	mkdir -p "$clients"
	git -C "$root" archive "$release:api" java node php python | tar -x -C "$clients"
done
