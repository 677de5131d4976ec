#!/usr/bin/env bash
# Usage: scripts/golangci-lint.sh [DIRECTORY...]
# Runs golangci-lint on the Go files that scripts/new-files.sh lists, in all modules.
# GOLANGCI_LINT names an installed binary, which saves compiling one.
set -euo pipefail
cd "$(dirname "$0")/.."
go=${GO:-go}

if [ -n "${GOLANGCI_LINT:-}" ]; then
	linter=("$GOLANGCI_LINT")
else
	linter=("$go" run github.com/golangci/golangci-lint/v2/cmd/golangci-lint@v2.12.2)
	scripts/retry.sh "${linter[@]}" version
fi
files="$(scripts/new-files.sh "$@" | sed -n '/\.go$/p')"
patch="$(mktemp)"
trap 'rm -f "$patch"' EXIT

# lint FILE... checks files of the module in the working directory. The linter reads whole
# packages, and reports what lies in a patch that adds these files.
lint() {
	local file packages
	for file; do
		printf -- '--- /dev/null\n+++ b/%s\n@@ -0,0 +1 @@\n+\n' "$file"
	done >"$patch"
	mapfile -t packages < <(dirname "${@/#/./}" | sort -u)
	"${linter[@]}" run --new-from-patch="$patch" --whole-files "${packages[@]}"
}

declare -A files_of # by the directory of their module
for file in $files; do
	module="$(dirname "$file")"
	until [ -f "$module/go.mod" ]; do module="$(dirname "$module")"; done
	files_of[$module]+=" ${file#"$module"/}"
done
failed=0
for module in "${!files_of[@]}"; do
	echo "golangci-lint: module $module"
	# shellcheck disable=SC2086 # several files
	(cd "$module" && lint ${files_of[$module]}) || failed=1
done
exit "$failed"
