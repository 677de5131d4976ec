#!/usr/bin/env bash
# Usage: scripts/linters/run.sh [shell|python|javascript|php|java]...
# Runs each language's linter on the files that scripts/new-files.sh lists, and its type checker
# on those that are not tests. It installs the tools when a language has such files.
set -euo pipefail
cd "$(dirname "$0")/../.."
here=scripts/linters
cache="${XDG_CACHE_HOME:-$HOME/.cache}/rondel/linters"

# debian PACKAGE COMMAND... installs a package unless the command succeeds.
debian() {
	"${@:2}" >/dev/null 2>&1 && return
	if [ "$(id -u)" != 0 ] || ! command -v apt-get >/dev/null; then
		echo "$1 is missing; on Debian: sudo apt-get install $1" >&2
		exit 1
	fi
	scripts/retry.sh apt-get update -qq
	DEBIAN_FRONTEND=noninteractive scripts/retry.sh apt-get install -qqy --no-install-recommends "$1" >/dev/null
}

# once MANIFEST DIRECTORY COMMAND... fills a directory by the command, unless it has this manifest's tools.
once() {
	cmp -s "$1" "$2/installed" && return
	scripts/retry.sh "${@:3}"
	cp "$1" "$2/installed"
}

lint_shell() {
	debian shellcheck shellcheck --version
	shellcheck --external-sources "${files[@]}"
}

lint_python() {
	local bin="$cache/python/bin"
	debian python3-venv python3 -c 'import ensurepip'
	[ -x "$bin/pip" ] || python3 -m venv "$cache/python"
	once $here/requirements.txt "$cache/python" "$bin/pip" install -q --disable-pip-version-check -r $here/requirements.txt
	"$bin/ruff" check --quiet --no-cache --config $here/ruff.toml "${files[@]}"
	for file in "${sources[@]}"; do # scripts in different folders may have the same name
		"$bin/mypy" --strict --allow-untyped-calls --follow-imports=silent --ignore-missing-imports --no-error-summary \
			--cache-dir "$cache/mypy" "$file"
	done
}

lint_javascript() {
	local modules=$here/node_modules
	debian npm npm --version
	once $here/package.json $modules npm install --prefix $here --silent --no-audit --no-fund --no-package-lock
	$modules/.bin/eslint --config $here/eslint.config.js --max-warnings 0 "${files[@]}"
	# The second root has the libraries of the examples that bring their own types.
	[ ${#sources[@]} = 0 ] || $modules/.bin/tsc --noEmit --strict --allowJs --checkJs --skipLibCheck --module nodenext \
		--target es2024 --typeRoots $modules/@types,$modules --types node "${sources[@]}"
}

lint_php() {
	debian php-codesniffer phpcs --version
	phpcs -n --standard=PSR12 "${files[@]}"
	[ ${#sources[@]} -gt 0 ] || return 0

	local version=1.29.0
	local mago="${MAGO:-$cache/mago-$version/bin/mago}"
	if ! command -v "$mago" >/dev/null; then
		if ! command -v cargo >/dev/null; then
			echo "Mago checks PHP's types: install Rust 1.95 or newer to have it compiled, or name its binary in MAGO" >&2
			exit 1
		fi
		# Without optimization it compiles in a few minutes, and is fast enough.
		CARGO_PROFILE_DEV_DEBUG=0 CARGO_INCREMENTAL=0 scripts/retry.sh cargo install --debug --locked \
			--root "$cache/mago-$version" "mago@$version"
	fi
	MAGO_LOG=warn "$mago" --config $here/mago.toml analyze --minimum-report-level error "${sources[@]}"
}

lint_java() {
	local file project projects=()
	export MAVEN_OPTS="-XX:TieredStopAtLevel=1 ${MAVEN_OPTS:-}"
	debian default-jdk-headless command -v javac
	debian maven command -v mvn
	once $here/pom.xml "$cache/java" mvn -q -B -f $here "-DoutputDirectory=$cache/java" -Dmdep.stripVersion -DoverWriteReleases \
		org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy-dependencies
	java -XX:TieredStopAtLevel=1 -cp "$cache/java/*" com.puppycrawl.tools.checkstyle.Main -c $here/checkstyle.xml "${files[@]}"
	for file in "${sources[@]}"; do
		project="${file%/src/main/*}"
		if [ ! -f "$project/pom.xml" ]; then
			javac -Xlint:all -Werror -d "$cache/classes" "$file"
		elif [[ " ${projects[*]} " != *" $project "* ]]; then
			projects+=("$project")
			scripts/retry.sh mvn -q -B -f "$project" compile # it downloads the dependencies
		fi
	done
}

[ $# -gt 0 ] || set -- shell python javascript php java
for language; do
	case "$language" in
	shell) patterns=('*.sh') ;;
	python) patterns=('*.py') ;;
	javascript) patterns=('*.js' '*.mjs' '*.cjs') ;;
	php | java) patterns=("*.$language") ;;
	*)
		echo "there is no linter for $language" >&2
		exit 2
		;;
	esac
	list="$(scripts/new-files.sh "${patterns[@]}")"
	[ -n "$list" ] || continue
	mapfile -t files <<<"$list"
	mapfile -t sources < <(grep -vE '(^|/)(test|tests|testdata)/|(^|/)test_|\.test\.' <<<"$list")
	echo "$language: ${#files[@]} files"
	"lint_$language"
done
