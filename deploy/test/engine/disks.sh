# Runs the image with four disks: by ../../compose-disks.yaml, and with a bind mount for each disk, as in a pod.
disks=$scratch/host shared=()
share "$disks"
# A process that waits for a frozen disk can't be killed.
trap 'fsfreeze -u "$disks/disk3" 2>/dev/null || true; umount -Rl "$disks"' EXIT
add_disk() {
	new_disk "$disks/disk$1"
	chown 65532:65532 "$disks/disk$1"
}
weed() { docker exec store weed "$@"; }

for n in 1 2 3 4; do add_disk $n; done
sed "s|source: /srv/weed|source: $disks|" "$source/deploy/compose-disks.yaml" >compose.yaml
WEED_IMAGE=$plain WEED_SURVIVE=1 docker compose up -d --wait
has_no_warnings store
key=$(handed_key store /srv/weed/disk1)
keep_object
await weed health -synced
expect "${key#*:}" weed key list -secrets
await says /srv/weed/disk4 weed disk list

echo "a disk fails, and is swapped on the host"
break_disk "$disks/disk2"
has_object
umount -l "$disks/disk2"
add_disk 2
weed disk replace /srv/weed/disk2
repair() { weed disk rebuild && weed health -synced; }
await repair

echo "a disk hangs, and the container is stopped at once"
first=$(state store Pid)
exec {network}<"/proc/$first/ns/net"
mountpoint -q "$disks/disk3" # or this would freeze the machine's own disk
fsfreeze -f "$disks/disk3"
is_stuck() { grep -q '^State:.D' "/proc/$first"/task/*/status; }
await is_stuck
stop_in_order store &
no_port_is_open() { ! nsenter --net="/proc/self/fd/$network" ss -Hltn | grep -v 127.0.0.11; } # that is Docker's DNS
await no_port_is_open
names_the_disk() { docker logs store 2>&1 | grep 'a disk hangs.*/srv/weed/disk3'; }
await names_the_disk
fsfreeze -u "$disks/disk3"
wait $!
docker rm store >/dev/null

echo "each disk is a bind mount under another name, and the host has not mounted one of them"
umount "$disks/disk2"
chown 65532:65532 "$disks/disk2" # so that only the server's judgement keeps data away
docker run -d --name store -p 127.0.0.1:8333:8333 --volume="$disks"/disk{1:/disk4,2:/disk2,3:/disk1,4:/disk3} \
	"$plain" server '-disks=/disk{1...4}' -s3 -ip.bind=0.0.0.0 -readTokens >/dev/null
has_object
await says 'missing: it shows the directory' weed disk list
await weed health -syncedOnce # a pod does not wait for a disk that is missing
await says 'or add -force' weed disk replace /disk2
stop_in_order store
is_empty "$disks/disk2"
