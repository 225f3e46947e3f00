#!/usr/bin/env bash
# Tries what packages.sh has last put into a directory: the deb in a bare Debian under the unit's system call filter, alone and as a cluster,
# the upgrades from earlier releases, the container image and the compose files. Needs root, mmdebstrap, jq, systemd-analyze,
# python3-seccomp, python3-yaml and loop devices, but no running systemd and no Docker.
# Usage: deploy/test.sh DIRECTORY [BINARY_OF_6260e50 [BINARY_OF_d0622e6 [BINARY_OF_7ea8f20]]]
set -euo pipefail
umask 022 # the servers are not root

newest() { realpath "$(ls -t "$@" | sed -n 1p)"; }
arch=$(go env GOARCH)
deb=$(newest "$1"/weed_*_"$arch".deb) image=$(newest "$1"/weed-*-image-"$arch".tar)
second=${2:+$(realpath "$2")} first=${3:+$(realpath "$3")} last=${4:+$(realpath "$4")}
cd "$(dirname "${BASH_SOURCE[0]}")"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# part NAME ARGUMENT... runs one in network and mount namespaces of its own: the usual ports are free there, nothing else is reached, and no mount is left.
part() {
	echo "== $1 ($SECONDS s so far)"
	unshare --net --mount -- bash "test/$1.sh" "${@:2}"
}

version=$(dpkg-deb -f "$deb" Version)
dpkg --compare-versions "$version" gt 0.20261225.222612+g6260e50 || { echo "apt would take $version for a downgrade from 0.2.0" >&2; exit 1; }

mmdebstrap --quiet --variant=essential --include=passwd,btrfs-progs bookworm "$work/debian"
rm -f "$work/debian/etc/resolv.conf" # that of this machine
echo '127.0.0.1 localhost' >"$work/debian/etc/hosts"
cp "$deb" "$work/debian/weed.deb"
if [[ -n $first ]]; then
	cp -a "$work/debian" "$work/upgraded"
	install -m 755 "$first" "$work/upgraded/opt/weed-d0622e6"
	part upgrade "$work/upgraded"
	part rolling "$work/upgraded" /opt/weed-d0622e6
fi
part deb "$work/debian"
part cluster "$work/debian"
part filter "$work/debian"
part disks "$work/debian"
part subvolumes "$work/debian"
if [[ -n $second ]]; then
	install -m 755 "$second" "$work/debian/opt/weed-6260e50"
	part upgrade-last "$work/debian" /opt/weed-6260e50 downgrade
	part rolling "$work/debian" /opt/weed-6260e50
fi
if [[ -n $last ]]; then
	install -m 755 "$last" "$work/debian/opt/weed-7ea8f20"
	part upgrade-last "$work/debian" /opt/weed-7ea8f20
fi

mkdir -m 755 "$work/image" "$work/root"
tar -C "$work/image" -xf "$image"
blob() { echo "$work/image/blobs/sha256/${1#sha256:}"; }
manifest=$(blob "$(jq -r '.manifests[0].digest' "$work/image/index.json")")
config=$(blob "$(jq -r .config.digest "$manifest")")
tar -C "$work/root" -xzf "$(blob "$(jq -r '.layers[0].digest' "$manifest")")"
part compose "$work/root" "$config"
cp -a "$work/root" "$work/minio"
part minio "$work/minio" "$config"
cp -a "$work/root" "$work/disks"
part image-disks "$work/disks" "$config"
part image "$work/root" "$config"

if [[ -n $last && -n $second && -n $first ]]; then
	echo "all work"
else
	echo "The rest works, but an UPGRADE WAS NOT TESTED: this clone lacks a release. Fetch the history, or give make LAST_RELEASED=FILE RELEASED=FILE FIRST_RELEASED=FILE." >&2
fi
