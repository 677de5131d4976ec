#!/usr/bin/env bash
# Usage: scripts/apidiff.sh COMMIT
# Compares the Go packages in api/ with those of a release. It fails if a program that compiled
# against the release might not compile. Additions pass.
set -euo pipefail
cd "$(dirname "$0")/.."
release=$1 go=${GO:-go} apidiff=$PWD/bin/apidiff

GOBIN="$PWD/bin" scripts/retry.sh "$go" install golang.org/x/exp/cmd/apidiff@v0.0.0-20261211212107-2c960c75c82f
old="$(mktemp -d)"
trap 'rm -rf "$old"' EXIT
git archive "$release" | tar -x -C "$old"
packages="$(scripts/retry.sh "$go" -C "$old" list ./api/...)"

failed=0
for package in $packages; do
	[[ "$package/" != */internal/* ]] || continue
	(cd "$old" && "$apidiff" -w exported "$package")
	# apidiff exits with 0 whatever differences it finds.
	changes="$("$apidiff" -incompatible "$old/exported" "$package")"
	if [ -n "$changes" ]; then
		printf '%s breaks programs written against %s:\n%s\n' "$package" "$release" "$changes"
		failed=1
	fi
done
exit "$failed"
