#!/bin/sh
# Makes systemd forget the units. The user, its data and the operator's files stay, also in a purge.
set -e
if [ -d /run/systemd/system ]; then
	systemctl daemon-reload || true
fi
