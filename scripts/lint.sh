#!/usr/bin/env bash
# Checks rules of style that no other tool checks. Prints every violation, and
# fails if there is one.
set -euo pipefail
cd "$(dirname "$0")/.."
failed=0

# find REASON PATTERN FILES...
find() {
	local reason="$1" pattern="$2"
	shift 2
	[ $# -gt 0 ] || return 0
	local found
	found="$(grep -nHE -- "$pattern" "$@" || true)"
	if [ -n "$found" ]; then
		echo "$reason:"
		echo "$found"
		failed=1
	fi
}

mapfile -t all < <(git ls-files --cached --others --exclude-standard '*.go')
product=() tests=() awake=()
for file in "${all[@]}"; do
	[ -f "$file" ] || continue
	if [[ "$file" == *_test.go ]]; then
		tests+=("$file")
		# In a bubble of testing/synctest sleeping takes no time. Some packages
		# enter it through a helper named inBubble.
		grep -qE '"testing/synctest"|inBubble\(' "$file" || awake+=("$file")
	else
		product+=("$file")
	fi
done

find "compare errors with errors.Is, errors.As or a code, not by their text" 'strings\.(Contains|HasPrefix|HasSuffix)\([a-z]*[eE]rr\.Error\(\)' "${product[@]}"
find "tests wait for a condition instead of sleeping" 'time\.Sleep\(' "${awake[@]}"
find "no init functions: an import has no side effects" '^func init\(\)' "${product[@]}"
find "unfinished work belongs in an issue" '\b(TODO|FIXME|XXX|HACK)\b' "${product[@]}" "${tests[@]}"
find "tests are skipped only by internal/needtest" '\bt\.Skip(f|Now)?\(' "${tests[@]}"
find "log messages are constant text, followed by key-value pairs" '[lL]og(ger)?\.(Trace|Debug|Info|Warn|Error)\((fmt\.Sprintf|[^"]*"[^"]*" *\+)' "${product[@]}"
exit "$failed"
