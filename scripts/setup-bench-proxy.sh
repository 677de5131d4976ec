#!/usr/bin/env bash
# Installs the proxies that `make bench-proxy` and `make bench-failover` compare.
# HAProxy is required as the reference, and nginx runs the instances. If Caddy cannot be
# built, only those benchmarks fail whose PEERS select it.
set -euo pipefail
caddy=github.com/caddyserver/caddy/v2/cmd/caddy@v2.11.9
bin="${XDG_CACHE_HOME:-$HOME/.cache}/rondel-bench/bin"

PATH="$PATH:/usr/sbin:/usr/local/sbin"
missing=()
command -v haproxy >/dev/null || missing+=(haproxy)
command -v nginx >/dev/null || missing+=(nginx)
compgen -G '/usr/sbin/php-fpm*' >/dev/null || missing+=(php-fpm)
command -v gunicorn >/dev/null || missing+=(gunicorn)
command -v taskset >/dev/null || missing+=(util-linux)
if [ ${#missing[@]} -gt 0 ]; then
	sudo=
	[ "$(id -u)" -eq 0 ] || sudo=sudo
	for tool in apt-get $sudo; do
		if ! command -v "$tool" >/dev/null; then
			echo "The benchmarks need ${missing[*]}. Without $tool this script cannot install them: install them as root." >&2
			exit 1
		fi
	done
	$sudo apt-get update -q
	$sudo env DEBIAN_FRONTEND=noninteractive apt-get install -qy --no-install-recommends "${missing[@]}"
	# Debian starts installed services; the benchmarks start their own.
	for name in haproxy nginx; do
		case " ${missing[*]} " in
		*" $name "*) [ ! -d /run/systemd/system ] || $sudo systemctl disable --now -q "$name" || true ;;
		esac
	done
fi
[ -x "$bin/caddy" ] || command -v caddy >/dev/null || {
	mkdir -p "$bin"
	GOBIN="$bin" "${GO:-go}" install "$caddy" || echo "Caddy could not be built; PEERS can leave it out" >&2
}
