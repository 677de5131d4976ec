#!/usr/bin/env bash
# Tests applications that keep their sessions in Redis: those in the folders named, or all.
set -euo pipefail
cd "$(dirname "$0")/../../.."
if [ -z "${TEST_CLUSTER:-}" ]; then
	"${GO:-go}" build -o bin/test-cluster ./scripts/clients/cluster
	export TEST_CLUSTER="$PWD/bin/test-cluster"
fi
python3 scripts/clients/redis/test.py "$@"
exec python3 -B scripts/clients/redis/remote.py "$@"
