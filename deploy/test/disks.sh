# Runs the unit with the -disks line of its file, under its system call filter, and starts it again without the first disk.
# Usage: disks.sh ROOT
. "${0%/*}/lib.sh"

conf=$root/etc/weed/server.conf
cp "$conf" "$scratch/conf"
sed -n 's/^#\(WEED_FLAGS="-disks=.*\)"$/\1 -disks.sameDevice"/p' "$scratch/conf" >"$conf"
owner=$(grep '^weed:' "$root/etc/passwd" | cut -d: -f3,4)
for n in 1 2 3 4; do
	mkdir -p "$root/srv/disk$n/weed"
	chown "$owner" "$root/srv/disk$n/weed"
done
head -c 600000 /dev/urandom >"$scratch/object"

start_unit server
await first_key "$root/srv/disk1/weed"
key=$said
try_s3 "$key" 127.0.0.1
await s3 "$key" -T "$scratch/object" 127.0.0.1:8333/photos/large
await run weed health -synced "$master"
stop server

rm -r "$root/srv/disk1"
start_unit server
await serves_object "$key" 127.0.0.1:8333/photos/large "$scratch/object"
await says /srv/disk1/weed run weed shell -secretFile=/srv/disk2/weed/cluster.secret -c disk.list
await health server weed health
stop server
cp "$scratch/conf" "$conf"
