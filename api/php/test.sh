#!/usr/bin/env bash
# Installs what is missing and runs the tests with real agents.
set -euo pipefail
cd "$(dirname "$0")"

if ! command -v phpunit >/dev/null || ! command -v cgi-fcgi >/dev/null || ! compgen -G '/usr/sbin/php-fpm*' >/dev/null; then
	if [ "$(id -u)" != 0 ] || ! command -v apt-get >/dev/null; then
		echo "programs are missing; on Debian: sudo apt-get install phpunit php-fpm libfcgi-bin" >&2
		exit 1
	fi
	apt-get update -q >/dev/null
	DEBIAN_FRONTEND=noninteractive apt-get install -qy --no-install-recommends php-cli phpunit php-fpm libfcgi-bin >/dev/null
fi
. ../../scripts/clients/prepare.sh
phpunit --do-not-cache-result "$@" tests
