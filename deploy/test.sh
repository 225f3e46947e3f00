#!/usr/bin/env bash
# Tries what packages.sh has last put into a directory: the deb in a bare Debian, the upgrade from the last release, the container
# image and the compose file. Needs root, mmdebstrap, jq and python3-yaml, but no systemd and no Docker.
# Usage: deploy/test.sh DIRECTORY [BINARY_OF_THE_LAST_RELEASE]
set -euo pipefail
umask 022 # the servers are not root

newest() { realpath "$(ls -t "$@" | sed -n 1p)"; }
arch=$(go env GOARCH)
deb=$(newest "$1"/weed_*_"$arch".deb) image=$(newest "$1"/weed-*-image-"$arch".tar) released=${2:+$(realpath "$2")}
cd "$(dirname "${BASH_SOURCE[0]}")"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# part NAME ARGUMENT... runs one in a network namespace of its own: the usual ports are free there, and nothing else is reached.
part() {
	echo "== $1"
	unshare --net -- bash "test/$1.sh" "${@:2}"
}

mmdebstrap --quiet --variant=essential --include=passwd bookworm "$work/debian"
rm -f "$work/debian/etc/resolv.conf" # that of this machine
echo '127.0.0.1 localhost' >"$work/debian/etc/hosts"
cp "$deb" "$work/debian/weed.deb"
if [[ -n $released ]]; then
	cp -a "$work/debian" "$work/upgraded"
	install -m 755 "$released" "$work/upgraded/opt/weed"
	part upgrade "$work/upgraded"
	part rolling "$work/upgraded"
fi
part deb "$work/debian"

mkdir -m 755 "$work/image" "$work/root"
tar -C "$work/image" -xf "$image"
blob() { echo "$work/image/blobs/sha256/${1#sha256:}"; }
manifest=$(blob "$(jq -r '.manifests[0].digest' "$work/image/index.json")")
config=$(blob "$(jq -r .config.digest "$manifest")")
tar -C "$work/root" -xzf "$(blob "$(jq -r '.layers[0].digest' "$manifest")")"
part compose "$work/root" "$config"
part image "$work/root" "$config"

if [[ -n $released ]]; then
	echo "all work"
else
	echo "The rest works, but the UPGRADE WAS NOT TESTED: this clone lacks the last release. Fetch the history, or give make RELEASED=FILE." >&2
fi
