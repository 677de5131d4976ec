#!/usr/bin/env bash
# Runs every fuzz test for the given time: scripts/fuzz.sh 10s
set -euo pipefail
cd "$(dirname "$0")/.."
go="${GO:-go}"

# Fuzz tests are found by their signature in FOLDER/name_test.go.
git ls-files --cached --others --exclude-standard '*_test.go' | while read -r file; do
	{ grep -oE '^func Fuzz[A-Za-z0-9_]+' "$file" || true; } | while read -r _ name; do
		echo "--- $name in ./$(dirname "$file")"
		"$go" test -run '^$' -fuzz "^$name\$" -fuzztime "${1:-10s}" -fuzzminimizetime 100x "./$(dirname "$file")" </dev/null
	done
done
