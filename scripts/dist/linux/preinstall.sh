#!/bin/sh
# Creates the agent's user.
set -e
getent group rondel >/dev/null || groupadd --system rondel
if ! getent passwd rondel >/dev/null; then
	useradd --system --gid rondel --home-dir /var/lib/rondel --no-create-home --shell /usr/sbin/nologin rondel
	# On Debian this group may use php-fpm's socket and read the files of sites.
	if getent group www-data >/dev/null; then
		usermod --append --groups www-data rondel
	fi
fi
