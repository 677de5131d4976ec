#!/usr/bin/env bash
# Measures how much latency Rondel's library and Spring Session with Redis add to a page of Spring Boot.
set -euo pipefail
cd "$(dirname "$0")"
command -v redis-server >/dev/null || { echo "redis-server is missing; on Debian: sudo apt-get install redis-server" >&2 && exit 1; }
# shellcheck source=scripts/clients/servlets/install.sh
. ./install.sh
download boot3-redis copy-dependencies -Pboot,tomcat,redis -Dboot=3.5.16
cd tests
exec python3 bench.py
