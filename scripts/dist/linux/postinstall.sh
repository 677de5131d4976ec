#!/bin/sh
# Makes systemd read the units. It starts no agent, since a new one lacks the cluster's secret.
# It restarts none either, since machines are often upgraded at the same time.
set -e
[ -d /run/systemd/system ] || exit 0
systemctl daemon-reload || true
if systemctl is-active --quiet rondel.service; then
	echo "To run this version, on one machine after the other: systemctl restart rondel && rondel health -wait"
fi
