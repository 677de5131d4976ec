#!/usr/bin/env bash
# Tries the page in headless Chromium, with real agents.
set -euo pipefail
cd "$(dirname "$0")"
if ! command -v chromium >/dev/null; then
	echo "chromium is needed; on Debian: sudo apt-get install chromium" >&2
	exit 1
fi
(cd ../../../.. && "${GO:-go}" build -o bin/test-cluster ./scripts/clients/cluster && "${GO:-go}" build -o bin/rondel .)
[ -e node_modules/axe-core ] || ../../../../scripts/retry.sh npm install --silent --no-audit --no-fund --no-package-lock
exec node --test --test-concurrency=1 page.test.js failures.test.js
