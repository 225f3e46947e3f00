# Follows the manual with four disks and the unit, under its system call filter: a disk fails and is replaced, and another is dead at a start.
# Usage: disks.sh ROOT
. "${0%/*}/lib.sh"
. "${0%/*}/mounts.sh"

echo "the manual's line for fstab lets the boot go on without the disk, and mounts the disk before the unit starts"
grep '^LABEL=' "${0%/*}/../../docs/guide/disks.md" | sed -n 1p >"$scratch/fstab"
mkdir "$scratch/units"
SYSTEMD_FSTAB=$scratch/fstab /usr/lib/systemd/system-generators/systemd-fstab-generator "$scratch"/units{,,}
[[ -L $scratch/units/local-fs.target.wants/srv-weed-disk1.mount ]] || fail "the boot needs the disk, or does not mount it"
grep -q '^Before=.*weed@server.service' "$scratch/units/srv-weed-disk1.mount" || fail "the unit may start before the disk is mounted"

conf=$root/etc/weed/server.conf disk=/srv/weed/disk
cp "$conf" "$scratch/conf"
sed -n 's/^#\(WEED_FLAGS="-disks=.*\)"$/\1 -pulseSeconds=1"/p' "$scratch/conf" >"$conf"
mount --rbind /sys "$root/sys"
share "$root/srv"
add_disk() {
	new_disk "$root$disk$1"
	chroot "$root" chown weed:weed "$disk$1"
}
shell() { run weed shell -secretFile="${disk}4/cluster.secret" -c "$1"; }
for n in 1 2 3 4; do add_disk $n; done

mkdir -p "$root/dev/shm"
chmod 1777 "$root/dev/shm"
with_sudo() { env -i PATH=/usr/bin:/usr/sbin unshare --mount-proc="$root/proc" chroot "$root" "$@"; }

start_unit server
await first_key "$root${disk}1"
key=$said
keep_object
await run weed health -synced "$master"
await says "${key#*:}" with_sudo weed key list -secrets
await says "${disk}4" with_sudo weed status

echo "a disk fails, and is replaced"
break_disk "$root${disk}2"
has_object
umount -l "$root${disk}2"
add_disk 2
shell "disk.replace ${disk}2; volume.replicate"
await health server weed health -synced
stop server

echo "a disk is dead at the start"
umount "$root${disk}1"
start_unit server
has_object
await says "nothing is mounted at ${disk}1" shell disk.list
await health server weed health
stop server
is_empty "$root${disk}1"
cp "$scratch/conf" "$conf"
