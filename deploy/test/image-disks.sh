# Runs the image with four disks: by ../compose-disks.yaml, and with a bind mount for each disk, as in a pod. A container has its own
# mounts and processes, and no disks in /dev.
# Usage: image-disks.sh ROOT CONFIG
. "${0%/*}/lib.sh"
. "${0%/*}/mounts.sh"

echo '127.0.0.1 localhost' >"$root/etc/hosts" # as Docker does
user=$(jq -r .config.User "$2") entrypoint=$(jq -r '.config.Entrypoint[]' "$2") host=$scratch/host log=$scratch/logs/store
service=$(yaml_to_json <"${0%/*}/../compose-disks.yaml" | jq .services.weed)
ask() { jq -er "$@" <<<"$service"; }
disks=$host$(ask '.volumes[0].source')

# up COMMAND SOURCE:TARGET:PROPAGATION... starts a container. $first is then its first process.
up() {
	: >"$log"
	# shellcheck disable=SC2016 # for the inner shell
	unshare --mount --propagation=slave --pid --kill-child bash -ec '
		root=$1 user=$2 command=$3
		mount --bind "$root" "$root"
		for volume in /sys:/sys:rprivate "${@:4}"; do
			IFS=: read -r source target propagation <<<"$volume"
			mkdir -p "$root$target"
			mount --rbind "$source" "$root$target"
			mount --make-"$propagation" "$root$target"
		done
		mkdir -p "$root/proc" "$root/dev/shm"
		mount -t tmpfs shm "$root/dev/shm"
		touch "$root/dev/null"
		mount --bind /dev/null "$root/dev/null"
		mount -t proc proc "$root/proc"
		exec env -i PATH=/usr/bin:/usr/sbin chroot --userspec="$user:$user" "$root" $command' \
		bash "$root" "$user" "$entrypoint $1 -pulseSeconds=1" "${@:2}" &>>"$log" &
	pids[store]=$!
	await grep . "/proc/$!/task/$!/children"
	first=${said% }
	await inside weed health
}

# inside COMMAND... is docker exec.
inside() { nsenter --target "$first" --mount --pid env -i PATH=/usr/bin:/usr/sbin chroot --userspec="$user:$user" "$root" "$@"; }
shell() { inside weed shell -secretFile="$secret" -c "$1"; }

await_end() {
	wait "${pids[store]}" || fail "the container did not end in order: exit code $?"
	unset 'pids[store]'
}

add_disk() {
	new_disk "$disks/disk$1"
	chown "$user:$user" "$disks/disk$1"
}

share "$host"
for n in 1 2 3 4; do add_disk $n; done
at=$(ask '.volumes[0].target')
secret=$at/disk1/cluster.secret
up "$(ask .command)" "$disks:$at:$(ask '.volumes[0].bind.propagation')"
await first_key "$disks/disk1"
key=$said
keep_object
await inside weed health -synced
await says "${key#*:}" inside weed key list -secrets
await says "$at/disk4" inside weed status

echo "a disk fails, and is swapped on the host"
break_disk "$disks/disk2"
has_object
umount -l "$disks/disk2"
add_disk 2
shell "disk.replace $at/disk2; volume.replicate"
await inside weed health -synced

echo "a disk hangs, and the container is stopped at once"
freeze "$disks/disk3"
is_stuck() { grep -q '^State:.D' "/proc/$first"/task/*/status; }
await is_stuck
kill "$first"
no_port_is_open() { ! ss -Hltn | grep .; }
stopped=$SECONDS
await no_port_is_open
echo "the ports are free after $((SECONDS - stopped)) s"
await grep "a disk hangs.*$at/disk3" "$log"
thaw
await_end

echo "each disk is a bind mount under another name, and the host has not mounted one of them"
umount "$disks/disk2"
chown "$user:$user" "$disks/disk2" # so that only the server's judgement keeps data away
secret=/disk4/cluster.secret
up "server -disks=/disk{1...4} -filer -s3" "$disks"/disk{1:/disk4,2:/disk2,3:/disk1,4:/disk3}:rprivate
has_object
await says 'missing: it shows the directory' shell disk.list
await inside weed health -syncedOnce # a pod does not wait for a disk that is missing
await says 'or add -force' shell 'disk.replace /disk2'
kill "$first"
await_end
is_empty "$disks/disk2"
