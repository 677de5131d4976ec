#!/usr/bin/env bash
# Usage: scripts/golangci-lint.sh [DIRECTORY...]
# Runs golangci-lint on the Go files that scripts/new-files.sh lists, in all modules.
# The linter is the binary in GOLANGCI_LINT, or else conda-forge's. Without micromamba it is compiled.
set -euo pipefail
cd "$(dirname "$0")/.."
go=${GO:-go} version=2.12.2
prebuilt="${XDG_CACHE_HOME:-$HOME/.cache}/rondel/linters/golangci-lint-$version"

# has_prebuilt installs conda-forge's build. That can only read the Go release that it was built with.
has_prebuilt() {
	[ -x "$prebuilt/bin/golangci-lint" ] || {
		command -v micromamba >/dev/null &&
			micromamba create -qy -p "$prebuilt" --override-channels -c conda-forge --no-deps "golangci-lint=$version"
	} || return
	[[ "$("$prebuilt/bin/golangci-lint" version)" == *"built with $("$go" env GOVERSION | cut -d. -f1,2)."* ]]
}

if [ -n "${GOLANGCI_LINT:-}" ]; then
	linter=$GOLANGCI_LINT
elif has_prebuilt; then
	linter=$prebuilt/bin/golangci-lint
else
	linter=$PWD/bin/golangci-lint
	GOBIN="$PWD/bin" scripts/retry.sh "$go" install "github.com/golangci/golangci-lint/v2/cmd/golangci-lint@v$version"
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
	# vet and staticcheck read only the main module, so the others get all standard linters.
	[ "$module" = . ] || packages+=(--no-config)
	"$linter" run --new-from-patch="$patch" --whole-files "${packages[@]}"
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
