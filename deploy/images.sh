#!/usr/bin/env bash
# Packs a binary as the plain image and as the compat image. It needs Go and mmdebstrap, no Docker and no root.
# Usage: deploy/images.sh BINARY VERSION ARCHITECTURE DIRECTORY
set -euo pipefail
tool=$(dirname "${BASH_SOURCE[0]}")/image work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir -p "$4"

go -C "$tool" build -buildvcs=false -o "$work/image" .
go -C "$tool/../.." run -buildvcs=false ./tools/notices -arch="$3" >"$work/notices"
pack=("$work/image" -license="$tool/../../LICENSE" -notices="$work/notices" -binary="$1" -version="$2" -arch="$3" -time="$(git -C "$tool" log -1 --format=%ct)")
"${pack[@]}" -out="$4/weed-$2-image-$3.tar"
if ! command -v mmdebstrap >/dev/null; then
	rm -f "$4/weed-$2-image-compat-$3.tar"
	echo "The compat image is left out: it needs mmdebstrap (apt-get install mmdebstrap debian-archive-keyring)." >&2
	exit
fi
"$tool/debian.sh" "$3" "$work/debian.tar"
"${pack[@]}" -debian="$work/debian.tar" -out="$4/weed-$2-image-compat-$3.tar"
