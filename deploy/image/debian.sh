#!/usr/bin/env bash
# Writes the layer that the compat image takes from Debian: a shell, curl and the basic tools, with their libraries and licences.
# It only unpacks packages, so it needs no root and works for any architecture. It needs apt-get and debian-archive-keyring.
# Usage: deploy/image/debian.sh ARCHITECTURE FILE.tar
set -euo pipefail
umask 022

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
root=$work/root signed='[signed-by=/usr/share/keyrings/debian-archive-keyring.gpg]'
mkdir -p "$work"/{lists,archives}/partial "$work/empty" "$root"/usr/{bin,sbin,lib,lib64} "$root/var/lib/dpkg/status.d"
cat >"$work/sources.list" <<-END
	deb $signed http://deb.debian.org/debian bookworm main
	deb $signed http://deb.debian.org/debian-security bookworm-security main
END
# apt keeps this machine's proxy, but knows nothing of its sources and its installed packages.
options=(APT::Architecture{,s}="$1" Dir::{State,Cache}="$work" Dir::State::status=/dev/null Dir::Etc::SourceList="$work/sources.list"
	Dir::Etc::{Source,Preferences}Parts="$work/empty" APT::Sandbox::User="$(id -un)" Acquire::Languages=none Debug::NoLocking=true)
apt-get -qq "${options[@]/#/-o}" update --error-on=any
apt-get -qq "${options[@]/#/-o}" install --download-only --no-install-recommends base-files mawk bash coreutils grep sed curl

for dir in bin sbin lib lib64; do ln -s "usr/$dir" "$root/$dir"; done
for deb in "$work"/archives/*.deb; do
	name=$(dpkg-deb -f "$deb" Package)
	[[ $name != dpkg ]] || continue # grep needs it only for its installation
	dpkg-deb --fsys-tarfile "$deb" | tar -C "$root" -x --keep-directory-symlink --no-same-{owner,permissions} \
		--exclude=./usr/share/{man,info,locale,lintian} --exclude=gconv
	dpkg-deb -f "$deb" >"$root/var/lib/dpkg/status.d/$name" # for scanners, and for those who want the source
done
find "$root/usr/share/doc" -mindepth 2 ! -type d ! -name copyright -delete
# sh is bash in MinIO's image, too. Unlike dash, it expands {a,b}, and becomes the last command of "a && b", which then gets the signals.
ln -s bash "$root/usr/bin/sh"
ln -s mawk "$root/usr/bin/awk"
tar -C "$root" --sort=name --owner=0 --group=0 --numeric-owner --mtime=@0 -cf "$2" .
