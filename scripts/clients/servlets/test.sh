#!/usr/bin/env bash
# Usage: scripts/clients/servlets/test.sh [ARGUMENT OF unittest...], such as -k Tomcat9
# Compares the library for Java with each container's own sessions, and with Tomcat's DeltaManager.
set -euo pipefail
cd "$(dirname "$0")"
# shellcheck source=scripts/clients/servlets/install.sh
. ./install.sh
cd tests
exec python3 -W ignore::ResourceWarning -m unittest "$@"
