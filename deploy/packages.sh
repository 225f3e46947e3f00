#!/usr/bin/env bash
# Makes the release files in a directory: for amd64 and arm64 a tar file of the static binary, a deb, an rpm and two
# container images. It needs Go, nfpm and mmdebstrap, no Docker and no root.
# Usage: deploy/packages.sh NFPM DIRECTORY [ARCHITECTURE...]
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

nfpm=$1 out=$(realpath -m "$2")
shift 2
architectures=("${@:-amd64 arm64}")

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir -p "$out"

# Completions come from a binary that runs here.
make --no-print-directory build BIN="$work/weed"

# The binary knows its version. The time of the commit is the package's revision, so that a later build of one version is the newer package.
read -r _ PACKAGE_VERSION _ < <("$work/weed" version)
SOURCE_DATE_EPOCH=$(git log -1 --format=%ct)
PACKAGE_REVISION=$(date -u -d "@$SOURCE_DATE_EPOCH" +%Y%m%d.%H%M%S)
export SOURCE_DATE_EPOCH PACKAGE_VERSION PACKAGE_REVISION

for ARCH in ${architectures[*]}; do
	export ARCH STAGE=$work/$ARCH
	make --no-print-directory install BIN="$work/weed" SUDO_USER=nobody DESTDIR="$STAGE" PREFIX=/usr >/dev/null
	GOOS=linux GOARCH=$ARCH make --no-print-directory build BIN="$STAGE/usr/bin/weed"
	deploy/manual.sh "$STAGE/usr/share/doc/weed"
	go run -buildvcs=false ./tools/notices -arch="$ARCH" >"$work/notices"
	install -m 644 "$work/notices" "$STAGE/usr/share/doc/weed/THIRD-PARTY-NOTICES.txt"

	"$nfpm" package --config deploy/nfpm.yaml --packager deb --target "$out/weed_${PACKAGE_VERSION}_$ARCH.deb"
	"$nfpm" package --config deploy/nfpm.yaml --packager rpm --target "$out/weed-$PACKAGE_VERSION.$ARCH.rpm"

	name=weed-$PACKAGE_VERSION-linux-$ARCH
	tar -C "$STAGE/usr" --transform "s,^,$name/," --sort=name --owner=0 --group=0 --numeric-owner --mtime="@$SOURCE_DATE_EPOCH" \
		-czf "$out/$name.tar.gz" bin share
	deploy/images.sh "$STAGE/usr/bin/weed" "$PACKAGE_VERSION" "$ARCH" "$out"
done
ls -l "$out"
