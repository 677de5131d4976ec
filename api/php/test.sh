#!/usr/bin/env bash
# Installs what is missing and runs the tests with real agents.
set -euo pipefail
cd "$(dirname "$0")"

if ! command -v phpunit >/dev/null || ! php -m | grep -qx curl; then
	if [ "$(id -u)" != 0 ] || ! command -v apt-get >/dev/null; then
		echo "PHPUnit is missing, or PHP's extension curl; on Debian: sudo apt-get install phpunit php-curl" >&2
		exit 1
	fi
	apt-get update -q >/dev/null
	DEBIAN_FRONTEND=noninteractive apt-get install -qy --no-install-recommends php-cli php-curl phpunit >/dev/null
fi
. ../../scripts/clients/prepare.sh
phpunit --do-not-cache-result "$@" tests
