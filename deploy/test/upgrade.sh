# The package takes over a store of the release 0.1.0, and gives it back: what docs/reference/upgrade.md says of both.
# Usage: upgrade.sh ROOT
. "${0%/*}/lib.sh"

data=/var/lib/weed
old() { start server /opt/weed-0.1.0 server -dir=$data -filer; }
downgrade() { run weed filer.check -dir=$data/filer -downgrade; }
new() { start server weed server -dir=$data -filer "$@"; }

# Each open counts a transaction in raft.db, so that file is judged by what the new release finds in it afterwards.
checksums() { find "$root$data" -type f \( -name '*.dat' -o -name '*.idx' -o -name 'filer.*' -o -path '*/snapshots/*' \) -exec sha256sum {} + | sort; }

stored_bytes() { find "$root$data" -name '*.dat' -exec cat {} + | wc -c; }

# vacuum_below BYTES orders a vacuum, and wants the volumes to be smaller than that afterwards.
vacuum_below() { http "$master/vol/vacuum?garbageThreshold=0.000000001" && (($(stored_bytes) < $1)); }

# old_refuses REASON ARGUMENT... wants the old release to end by itself, and to leave the data as it is.
old_refuses() {
	local before output status=0
	before=$(checksums)
	output=$(run timeout 20 /opt/weed-0.1.0 "${@:2}" 2>&1) || status=$?
	[[ $status == 1 && $output == *"$1"* ]] || fail "the old release has not refused '${*:2}' (exit code $status): $output"
	diff <(echo "$before") <(checksums) || fail "the old release has changed what it refuses"
}

echo "the old release stores and deletes, and is killed"
user=root old
store old
await http -X PUT -d gone "$filer/deleted"
await http -X DELETE "$filer/deleted"
crash server
chroot "$root" dpkg -i /weed.deb
chroot "$root" chown -R weed:weed $data

echo "forth with the same flags, and back: after an orderly end, and after a crash"
for end in stop crash; do
	new
	all_is_there
	store "new-$end"
	await http -F "file=@$scratch/files/old" "$master/submit"
	before=$(stored_bytes)
	await http -X DELETE "$(jq -r .fileUrl <<<"$said")"
	await vacuum_below "$before"
	$end server
	old_refuses 'its format is 5' filer -dir=$data/filer
	downgrade
	old
	store "old-$end"
	all_is_there
	await says 'error: 404' http "$filer/deleted"
	stop server
done

echo "a file that was written at an offset can't be read by the old release, and stays"
new
await http -X PUT -d 'some text' "$filer/patched/a"
await http -X PUT -d 'n' "$filer/patched/a?offset=5"
stop server
downgrade
old
all_is_there
await says 'error: 500' http "$filer/patched/a"
await says 'error: 500' http "$filer/patched/"
await says 'damaged entry' http -X POST "$filer/.weed/verify?fix=true&graceSeconds=0"
stop server
cp -a "$root$data" "$scratch/before"

echo "a volume server that has moved ends the way back"
new -volume.port=8081
all_is_there
stop server
old_refuses 'origin of 44 bytes' master -mdir=$data/master
rm -r "${root:?}$data"
mv "$scratch/before" "$root$data"

echo "so do the first key, which the unit makes, and the first bucket"
start_unit server
all_is_there
await first_key "$root$data"
key=$said
stop server
old_refuses 'origin of 44 bytes' server -dir=$data
old_refuses 'sealed by a later release' master -mdir=$data/master -port=9334
start_unit server
try_s3 "$key" 127.0.0.1
stop server
downgrade
old_refuses 'its format is 4' filer -dir=$data/filer
old_refuses 'weed server: ' server -dir=$data -filer

start_unit server
all_is_there
await says 'some next' http "$filer/patched/a"
await says 'an object' s3 "$key" 127.0.0.1:8333/photos/a
stop server
