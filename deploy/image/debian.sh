#!/usr/bin/env bash
# Writes the layer that the compat image takes from Debian: a shell, curl and the basic tools, with their libraries and licences.
# It only unpacks packages, so it needs no root and works for any architecture. It needs mmdebstrap.
# Usage: deploy/image/debian.sh ARCHITECTURE FILE.tar
set -euo pipefail
umask 022

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
root=$work/layer
mkdir -p "$root"/usr/{bin,sbin,lib,lib64} "$root/var/lib/dpkg/status.d"
mode=root
((EUID == 0)) || mode=chrootless # no script of a package runs
# Only the packages are taken. The rest of mmdebstrap's tree has settings of this machine.
# shellcheck disable=SC2016 # for the hook's shell
mmdebstrap --quiet --mode=$mode --variant=extract --architectures="$1" --include=base-files,mawk,bash,coreutils,grep,sed,curl \
	--extract-hook='mkdir "$1/archives" && cp "$1"/var/cache/apt/archives/*.deb "$1/archives"' bookworm "$work/all.tar" </dev/null
tar -C "$work" -xf "$work/all.tar" ./archives

for dir in bin sbin lib lib64; do ln -s "usr/$dir" "$root/$dir"; done
for deb in "$work"/archives/*.deb; do
	name=$(dpkg-deb -f "$deb" Package)
	[[ $name != dpkg ]] || continue # grep needs it only for its installation
	dpkg-deb --fsys-tarfile "$deb" | tar -C "$root" -x --keep-directory-symlink --no-same-{owner,permissions} \
		--exclude=./usr/share/{man,info,locale,lintian} --exclude=gconv
	dpkg-deb -f "$deb" >"$root/var/lib/dpkg/status.d/$name" # for scanners
	# Built-Using names the source packages whose code is linked in statically, as "NAME (= VERSION), ...".
	# shellcheck disable=SC2016 # for dpkg-deb
	dpkg-deb --show --showformat='${source:Package} (= ${source:Version}), ${Built-Using}\n' "$deb" >>"$work/sources"
done
{
	cat <<'END'
This image contains unmodified programs and libraries of Debian 12 (bookworm). Their manuals and translations were left out.
The licence of each package is in /usr/share/doc/PACKAGE/copyright, and the common licence texts are in /usr/share/common-licenses.

Below are the source packages of exactly these versions. Each page has the upstream source, and Debian's patches and build scripts.
While a version is current, "apt-get source NAME=VERSION" on Debian 12 downloads it too.

END
	tr , '\n' <"$work/sources" | sed -nE 's|^ *(\S+) \(= (\S+)\)$|\1 \2 https://snapshot.debian.org/package/\1/\2/|p' | LC_ALL=C sort -u
} >"$root/usr/share/doc/SOURCES.txt"
find "$root/usr/share/doc" -mindepth 2 ! -type d ! -name copyright -delete
# sh is bash in MinIO's image, too. Unlike dash, it expands {a,b}, and becomes the last command of "a && b", which then gets the signals.
ln -s bash "$root/usr/bin/sh"
ln -s mawk "$root/usr/bin/awk"
tar -C "$root" --sort=name --owner=0 --group=0 --numeric-owner --mtime=@0 -cf "$2" .
