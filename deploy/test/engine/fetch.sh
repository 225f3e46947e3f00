#!/usr/bin/env bash
# Unpacks Docker, containerd and Compose into a directory, from Debian 12 and conda-forge. It installs and starts nothing.
# Usage: fetch.sh DIRECTORY
set -euo pipefail
command -v micromamba >/dev/null || { echo "micromamba is missing: install it, see https://mamba.readthedocs.io" >&2; exit 1; }
root=$(realpath -m "$1/debian") debs=$(mktemp -d)
trap 'rm -rf "$debs"' EXIT
mkdir -p "$root"
cd "$debs"

apt-get update -qq
apt-get download -qq -o APT::Sandbox::User=root docker.io containerd runc tini iptables libip{4,6}tc2 libxtables12 libnetfilter-conntrack3 \
	libnfnetlink0 libnftnl11 libnftables1 libjansson4 libdbus-1-3 busybox-static containernetworking-plugins dnsmasq-base
for deb in *.deb; do dpkg -x "$deb" "$root"; done
for dir in bin sbin lib; do [[ ! -d $root/$dir ]] || cp -an "$root/$dir" "$root/usr/"; done
for name in ip{,6}tables{,-save,-restore}; do ln -sf xtables-legacy-multi "$root/usr/sbin/$name"; done
micromamba create -q -y -p "${root%/*}/compose" -c conda-forge docker-compose=2
