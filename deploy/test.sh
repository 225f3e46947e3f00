#!/usr/bin/env bash
# Installs the deb of a directory that packages.sh has filled in a bare Debian, starts the command of the unit there as its
# user, and stores and reads a file; does the same with the container image. Needs root and mmdebstrap, but no systemd and no
# Docker. Servers run in a network namespace of their own, so their ports are free.
# Usage: deploy/test.sh DIRECTORY
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

packages=$(realpath "$1") arch=$(go env GOARCH)
work=$(mktemp -d)
server=
finish() {
	[[ -z $server ]] || kill "$server" 2>/dev/null || true
	wait
	rm -rf "$work"
}
trap finish EXIT

# try ROOT USER COMMAND... starts a store in a root directory and uses it through the filer and S3.
try() {
	local root=$1 user=$2
	shift 2
	unshare --net -- sh -c 'ip link set lo up && exec "$@"' sh \
		env -i PATH=/usr/bin:/usr/sbin AWS_ACCESS_KEY_ID=TESTER AWS_SECRET_ACCESS_KEY=secret chroot --userspec="$user" "$root" "$@" 2>"$work/log" &
	server=$!
	local within=(nsenter "--net=/proc/$server/ns/net" -- curl -fsS --max-time 60) want="stored by $root" got=
	for _ in {1..60}; do # not by curl's own retries: they would stay outside if the namespace was not there at first
		"${within[@]}" http://127.0.0.1:8333/minio/health/ready &>"$work/refusal" && break
		[[ -d /proc/$server ]] || break
		sleep 1
	done
	if [[ $* == *-ip.bind=* ]]; then # others can reach it
		for at in 8888/ 9333/dir/assign 8080/1,0112345678; do
			[[ $("${within[@]}" "http://127.0.0.1:$at" 2>&1) == *401* ]] || { echo "port $at asks for no key" >&2; return 1; }
		done
		within+=(-u TESTER:secret)
	fi
	"${within[@]}" -o /dev/null http://127.0.0.1:9333/ui/login
	"${within[@]}" -F "file=@-;filename=hello.txt" http://127.0.0.1:8888/ <<<"$want" >"$work/answer" &&
		got=$("${within[@]}" http://127.0.0.1:8888/hello.txt)
	kill "$server" || true
	if ! wait "$server" || [[ $got != "$want" ]]; then
		echo "the store in $root answered '$got' or did not end in order. Its log:" >&2
		cat "$work/log" >&2
		return 1
	fi
	server=
}

echo "== the deb"
mmdebstrap --quiet --variant=essential --include=passwd bookworm "$work/debian"
cp "$packages"/weed_*_"$arch".deb "$work/debian/weed.deb"
chroot "$work/debian" dpkg -i /weed.deb
unit=$work/debian/usr/lib/systemd/system/weed@.service
for conf in "$work"/debian/etc/weed/*.conf; do # each names flags that its server has
	role=$(basename "$conf" .conf)
	while read -r flags; do
		for flag in $flags; do
			grep -q -- "^  ${flag%%=*}\b" <(chroot "$work/debian" weed "$role" -h) || { echo "$conf: weed $role has no ${flag%%=*}" >&2; exit 1; }
		done
	done < <(sed -n 's/^#\{0,1\}WEED_FLAGS="\(.*\)"$/\1/p' "$conf")
done
WEED_FLAGS=$(. "$work/debian/etc/weed/server.conf" && echo "$WEED_FLAGS")
command=$(sed -n 's/^ExecStart=//p' "$unit")
command=${command//%i/server}
# shellcheck disable=SC2086 # systemd splits it at spaces as well
try "$work/debian" weed:weed ${command/\$WEED_FLAGS/$WEED_FLAGS}
chroot "$work/debian" dpkg --purge weed
[[ -n $(find "$work/debian/var/lib/weed" -name '*.dat') ]] || { echo "a purge has deleted blobs" >&2; exit 1; }
[[ ! -e $work/debian/etc/weed ]] || { echo "a purge has left /etc/weed" >&2; exit 1; }

echo "== the container image"
mkdir "$work/image" "$work/root"
tar -C "$work/image" -xf "$packages"/weed-*-image-"$arch".tar
blob() { echo "$work/image/blobs/sha256/${1#sha256:}"; }
manifest=$(blob "$(jq -r '.manifests[0].digest' "$work/image/index.json")")
config=$(blob "$(jq -r .config.digest "$manifest")")
tar -C "$work/root" -xzf "$(blob "$(jq -r '.layers[0].digest' "$manifest")")"
mapfile -t start < <(jq -r '.config.Entrypoint[], .config.Cmd[]' "$config")
user=$(jq -r .config.User "$config")
try "$work/root" "$user:$user" "${start[@]}"
echo "both work"
