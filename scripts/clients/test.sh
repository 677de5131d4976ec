#!/usr/bin/env bash
# Runs the tests of the clients in api/, and of applications with Redis clients: those named, like
# "python" or "redis", or all. Prints one line for each, and the output of those that fail.
set -euo pipefail
cd "$(dirname "$0")/../.."
. scripts/clients/prepare.sh
log="$(mktemp)"
trap 'rm -f "$log"' EXIT

[ $# -gt 0 ] || set -- $(for test in api/*/test.sh scripts/clients/*/test.sh; do basename "$(dirname "$test")"; done)
failed=0
for language; do
	test="api/$language/test.sh"
	[ -f "$test" ] || test="scripts/clients/$language/test.sh"
	if [ ! -f "$test" ]; then
		echo "there is no api/$language/test.sh" >&2
		exit 2
	fi
	[[ "$test" == api/* ]] || "${GO:-go}" build -o bin/rondel .
	start=$SECONDS result=ok
	"$test" >"$log" 2>&1 </dev/null || result=FAILED
	printf '%-8s %-6s %3d s\n' "$language" "$result" "$((SECONDS - start))"
	if [ "$result" = FAILED ]; then
		cat "$log"
		failed=1
	fi
done
exit "$failed"
