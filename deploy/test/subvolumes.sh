# Gives the unit three subvolumes of one btrfs. As under PrivateDevices=yes, its /dev has no disks.
# Usage: subvolumes.sh ROOT
. "${0%/*}/lib.sh"

grep -qw btrfs /proc/filesystems || modprobe btrfs || { echo "BTRFS WAS NOT TESTED: this kernel lacks it" >&2; exit; }
mount -t proc proc "$root/proc" # for mkfs
truncate -s 2G "$root/btrfs.image"
chroot "$root" mkfs.btrfs -q /btrfs.image >/dev/null
mount -o loop "$root/btrfs.image" "$root/mnt"
device=$(findmnt -no SOURCE "$root/mnt")
rm "$root/btrfs.image"
[[ ! -e $root$device ]] || fail "the unit would not see $device"
for n in 1 2 3; do
	chroot "$root" btrfs -q subvolume create /mnt/part$n
	chroot "$root" chown weed:weed /mnt/part$n
	mkdir -p "$root/srv/part$n"
	mount -o subvol=part$n "$device" "$root/srv/part$n"
done
mount --rbind /sys "$root/sys"

conf=$root/etc/weed/server.conf log=$scratch/logs/server
cp "$conf" "$scratch/conf"
start_with() {
	echo "WEED_FLAGS='-disks=/srv/part{1...3} -pulseSeconds=1 $*'" >"$conf"
	: >"$log"
	start_unit server
}

start_with
await grep "are both on the device ${device#/dev/}, and would be lost together" "$log"
! wait "${pids[server]}" || fail "a new store on one btrfs was not refused"
[[ -z $(find "$root"/srv/part? -mindepth 1) ]] || fail "a start that was refused has written files"

echo "a store that is there already starts, and says that it survives no disk"
start_with -disks.sameDevice
await http "$master/readyz"
stop server
start_with
await http "$master/readyz"
grep -q 'does not survive the loss of a disk' "$log" || fail "the log does not warn"
survives_no_disk() {
	local page
	page=$(http "$master/ui/") && [[ $page == *'Disks that may fail</dt><dd><b>0</b>'* && $page == *'would be lost together'* ]]
}
await survives_no_disk
stop server
cp "$scratch/conf" "$conf"
