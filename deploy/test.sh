#!/usr/bin/env bash
# Tries what packages.sh has last put into a directory: the deb in a bare Debian under the unit's system call filter, alone and as a cluster,
# and the upgrades from earlier releases. Needs root, mmdebstrap, jq, systemd-analyze,
# python3-seccomp and loop devices, but no running systemd.
# Usage: deploy/test.sh DIRECTORY CACHE RELEASE..., where CACHE/weed-RELEASE/weed is the binary of a release, and the latest release comes last.
set -euo pipefail
umask 022 # the servers are not root

newest() { realpath "$(ls -t "$@" | sed -n 1p)"; }
arch=$(go env GOARCH)
deb=$(newest "$1"/weed_*_"$arch".deb)
cache=$(realpath "$2") releases=("${@:3}")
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

test/notices.sh "$(dirname "$deb")" "$deb"

mmdebstrap --quiet --variant=essential --include=passwd,btrfs-progs bookworm "$work/debian"
rm -f "$work/debian/etc/resolv.conf" # that of this machine
echo '127.0.0.1 localhost' >"$work/debian/etc/hosts"
cp "$deb" "$work/debian/weed.deb"
for release in "${releases[@]}"; do
	install -m 755 "$cache/weed-$release/weed" "$work/debian/opt/weed-$release"
done
cp -a "$work/debian" "$work/upgraded"
part upgrade "$work/upgraded"
part rolling "$work/upgraded" /opt/weed-0.1.0
part deb "$work/debian"
part cluster "$work/debian"
part filter "$work/debian"
part disks "$work/debian"
part subvolumes "$work/debian"
part upgrade-last "$work/debian" /opt/weed-0.2.0 downgrade
part rolling "$work/debian" /opt/weed-0.2.0
for release in "${releases[@]: -3}"; do
	part upgrade-last "$work/debian" "/opt/weed-$release"
done

echo "all work"
