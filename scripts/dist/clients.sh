#!/usr/bin/env bash
# Usage: scripts/dist/clients.sh DIRECTORY
# Builds what the registries take of the clients in api/. It needs npm, Python with venv, and Maven.
set -euo pipefail
mkdir -p "$1"
out="$(cd "$1" && pwd)"
cd "$(dirname "$0")/../.."
retry="$PWD/scripts/retry.sh"
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
rm -f "$out"/rondel[-_]*

# Only committed files go into the packages.
git archive HEAD LICENSE api | tar -x -C "$work"
git archive --output "$out/rondel-sessions-php.zip" HEAD:api/php LICENSE README.md autoload.php composer.json src
cd "$work"

npm pack --silent --pack-destination "$out" ./api/node

python3 -m venv venv
"$retry" venv/bin/pip install -q --disable-pip-version-check build==1.3.0
"$retry" venv/bin/python -m build --outdir "$out" api/python | tail -n 1

"$retry" mvn -q -B -f api/java -P release -Dmaven.test.skip package
cp api/java/target/*.jar "$out"
sources=("$out"/*-sources.jar)
cp api/java/pom.xml "${sources[0]%-sources.jar}.pom"
