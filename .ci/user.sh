# shellcheck shell=bash
# Sourced by .ci/run as root. It defines as_user, which runs a command as an ordinary user in a copy
# of the working tree, because that user may not be allowed to read the original.
user=rondel-ci home=/var/cache/rondel-ci work=${work:?a temporary folder}

id $user >/dev/null 2>&1 || useradd --system --user-group --no-create-home --home-dir $home $user

# Root and the user share Go's caches through the user's group. With -trimpath, what one has
# compiled is also valid in the other's folder.
umask 002
install -d -m 2770 $home
chown -R $user: $home
GOFLAGS="$(go env GOFLAGS) -trimpath" GOPROXY="$(go env GOPROXY)" GOSUMDB="$(go env GOSUMDB)"
export GOFLAGS GOPROXY GOSUMDB GOCACHE=$home/go-build GOMODCACHE=$home/go-mod

git clone --quiet --no-hardlinks --no-checkout . "$work/tree"
git -C "$work/tree" reset --quiet
git ls-files -z --cached --others --exclude-standard | tar -c --null --ignore-failed-read -T - | tar -x -C "$work/tree"

as_user() {
	env -C "$work/tree" -u GOROOT -u GOPATH -u GOENV -u TMPDIR -u XDG_CACHE_HOME -u XDG_CONFIG_HOME -u XDG_RUNTIME_DIR \
		HOME=$home USER=$user LOGNAME=$user PATH="$user_path" setpriv --reuid=$user --regid=$user --clear-groups "$@"
}

# The user gets the folders of PATH that they can read, and a copy of Go if they cannot read root's.
can_run() { setpriv --reuid=$user --regid=$user --clear-groups test -x "$1"; }
goroot="$(go env GOROOT)"
if ! can_run "$goroot/bin/go"; then
	cp -RL "$goroot" "$work/go"
	goroot=$work/go
fi
user_path=$goroot/bin
IFS=: read -ra folders <<<"$PATH"
for folder in "${folders[@]}"; do
	if can_run "$folder"; then user_path+=:$folder; fi
done
chown -R $user: "$work"
