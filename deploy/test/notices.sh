#!/usr/bin/env bash
# Checks that the release files have a notice for each module that their binary names, and that the compat image names its Debian sources.
# Usage: notices.sh DIRECTORY DEB
set -euo pipefail
dist=$1 deb=$2 work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
arch=$(dpkg-deb -f "$deb" Architecture)
version=${deb##*/weed_} version=${version%_*}

# check NAME takes the folder below $work into which a release file was unpacked.
check() {
	local notices=$work/$1/usr/share/doc/weed/THIRD-PARTY-NOTICES.txt
	go version -m "$work/$1/usr/bin/weed" | awk 'NR == 1 { print "The Go standard library and runtime", $2 } $1 == "dep" { print $2, $3 }' >"$work/linked"
	[[ -s $notices ]] || { echo "$1 has no notices" >&2; exit 1; }
	if grep -Fxvf "$notices" "$work/linked" >&2; then
		echo "$1 lacks the notices of these modules" >&2
		exit 1
	fi
}

dpkg-deb -x "$deb" "$work/deb"
check deb

mkdir -p "$work/tar/usr"
tar -C "$work/tar/usr" --strip-components=1 -xf "$dist/weed-$version-linux-$arch.tar.gz"
check tar

# The names of an rpm's files are in its header, which is not compressed.
grep -q THIRD-PARTY-NOTICES.txt "$dist/weed-$version.$arch.rpm" || { echo "the rpm has no notices" >&2; exit 1; }

for image in image image-compat; do
	mkdir "$work/$image"
	file=$dist/weed-$version-$image-$arch.tar
	for layer in $(tar -xOf "$file" manifest.json | jq -r '.[0].Layers[]'); do
		tar -xOf "$file" "$layer" | tar -C "$work/$image" -xz
	done
	check "$image"
done

for package in "$work"/image-compat/var/lib/dpkg/status.d/*; do
	source=$(awk '$1 == "Package:" && !name || $1 == "Source:" { name = $2 } END { print name }' "$package")
	grep -qF "https://snapshot.debian.org/package/$source/" "$work/image-compat/usr/share/doc/SOURCES.txt" ||
		{ echo "the compat image does not name the source of ${package##*/}" >&2; exit 1; }
done
