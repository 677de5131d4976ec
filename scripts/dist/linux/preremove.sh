#!/bin/sh
# Stops the agent, except for an upgrade. For a removal dpkg passes "remove", and rpm 0.
set -e
[ "$1" = remove ] || [ "$1" = 0 ] || exit 0
if [ -d /run/systemd/system ]; then
	systemctl stop rondel.socket rondel.service
fi
if command -v systemctl >/dev/null; then
	systemctl disable --quiet rondel.socket rondel.service || true
fi
