#!/usr/bin/env bash
# Follows the guide in a guest with a real systemd, Docker and disks that can be pulled. README.md describes the guest.
# Usage: VM_IMAGE=DIRECTORY deploy/vm/test.sh DIST OLD_DIST, which have the packages of this tree and of the last release.
set -euo pipefail

newest() { realpath "$(ls -t "$@" | sed -n 1p)"; }
deb=$(newest "$1"/weed_*_amd64.deb) image=$(newest "$1"/weed-*-image-amd64.tar) old_deb=$(newest "$2"/weed_*_amd64.deb)
cd "$(dirname "${BASH_SOURCE[0]}")"
VM=$(mktemp -d) VM_PORT=$(python3 -c 'import socket; print(socket.create_server(("127.0.0.1", 0)).getsockname()[1])')
export VM VM_PORT
trap './vm cut; rm -rf "$VM"' EXIT

# step TITLE runs the script on standard input in the guest. The braces keep its commands from reading the rest of it.
step() {
	echo "== $1 ($SECONDS s so far)"
	{ cat guest.sh && echo '{' && cat && echo '} </dev/null'; } | ./vm run
}

./vm boot d{1..6}
./vm put "$old_deb" old.deb
./vm put "$deb" weed.deb
./vm put "$image" image.tar
grep -m1 '^LABEL=' ../../docs/guide/disks.md | ./vm run 'cat >fstab.line'
sed -n '/^```yaml/,/^```$/{/^```/!p}' ../../docs/tasks/minio-compose.md | ./vm run 'cat >minio.yaml'

step "the package of the last release is upgraded" <<'GUEST'
dpkg -i old.deb >/dev/null
new_key weed
store old
dpkg -i weed.deb >/dev/null
want "version=$(weed version | cut -d' ' -f2)" last_start
await is_intact old
GUEST

step "the package is removed and installed again" <<'GUEST'
dpkg -r weed >/dev/null
! pgrep -x weed || fail "the store still runs"
dpkg -i weed.deb >/dev/null
want '^enabled' systemctl is-enabled weed@server
await is_intact old
GUEST

step "the guide's chown is forgotten" <<'GUEST'
for n in {1..6}; do
	kind=ext4
	if ((n == 1)); then kind=xfs; fi
	"mkfs.$kind" -q -L "weed$n" /dev/disk/by-id/scsi-*_d$n
	sed "s/weed1/weed$n/; s/disk1/disk$n/; s/ext4/$kind/" fstab.line >>/etc/fstab
done
mkdir -p /srv/weed/disk{1..6}
systemctl daemon-reload
mount -a
echo 'WEED_FLAGS="-disks=/srv/weed/disk{1...6} -filer -s3"' >>/etc/weed/server.conf
! systemctl restart weed@server 2>/dev/null || fail "the start succeeds"
want 'journalctl.*weed@server' weed status
want 'chown' journalctl -u weed@server -p err -o cat
GUEST

step "the first start with six disks" <<'GUEST'
systemctl stop weed@server
chown weed:weed /srv/weed/disk{1..6}
systemctl restart weed@server
await says 'weed is ready' last_start
(($(last_start | sed '/weed is ready/q' | wc -l) <= 24)) || fail "the start takes more than one screen"
await weed health -synced
want 'All is well' weed status
want 'weed .*volume server /srv/weed/disk6' systemctl status --full weed@server
want '^6$' pgrep -c '^weed-volume dis'
new_key weed
store first
GUEST

./vm pull d1
step "an XFS disk with a master is pulled" <<'GUEST'
await says '[Mm]ount .*again' weed status
want /srv/weed/disk1 last_start -p warning
await is_intact first
store second
umount -l /srv/weed/disk1 2>/dev/null || true # systemd may have been faster
GUEST
./vm plug d1
step "it is put back" <<'GUEST'
await sh -c 'mountpoint /srv/weed/disk1 || mount /srv/weed/disk1'
await says 'All is well' weed status
GUEST

./vm pull d2
./vm plug new
step "a disk is replaced" <<'GUEST'
await sh -c 'test -e /dev/disk/by-id/scsi-*_new'
umount -l /srv/weed/disk2 2>/dev/null || true
mkfs.ext4 -q -L weed2 /dev/disk/by-id/scsi-*_new
await sh -c 'mountpoint /srv/weed/disk2 || mount /srv/weed/disk2'
chown weed:weed /srv/weed/disk2
weed disk replace /srv/weed/disk2 -wait || fail "the replacement fails"
await weed check
sync -f /etc/fstab
store third
GUEST

./vm cut
./vm boot d1 new d{4..6}
step "the power was cut, and a disk is dead" <<'GUEST'
for key in first second third; do await is_intact $key; done
await says /srv/weed/disk3 weed status
systemctl disable --now --quiet weed@server
GUEST

step "the image runs by the manual's line, and in MinIO's Compose file" <<'GUEST'
image=$(docker load <image.tar | sed -n 's/^Loaded image: //p')
docker run -d --name store -v weed:/data -p 8333:8333 -p 9333:9333 "$image" >/dev/null
await says 'weed is ready' docker logs store
! says 'set -ip' docker logs store || fail "the container warns: $said"
new_key docker exec store weed
store image
is_intact image
docker rm -f store >/dev/null

sed "s|weed:VERSION-compat|$image|; s|mc, ready, local|weed, health|" minio.yaml >compose.yaml
docker compose up -d --quiet-pull 2>/dev/null
new_key docker compose exec -T minio weed
s3_port=9000
store /slash
is_intact slash
await says healthy\\\) docker compose ps
GUEST

echo "all work"
