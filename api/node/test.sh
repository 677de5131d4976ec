#!/usr/bin/env bash
# Runs the tests with Express and Fastify, against real agents. TEST_CLUSTER is the program that
# starts these.
set -euo pipefail
cd "$(dirname "$0")"
. ../../scripts/clients/prepare.sh
if ! cmp -s package.json node_modules/.installed; then
	../../scripts/retry.sh npm install --silent --no-audit --no-fund --no-package-lock
	cp package.json node_modules/.installed
fi
npx tsc --noEmit --strict --module nodenext test/types.ts
exec node --test test/*.test.js
