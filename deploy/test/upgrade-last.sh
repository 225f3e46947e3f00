# The package takes over a store of an earlier release, with its buckets and its key, and gives it back.
# Usage: upgrade-last.sh ROOT OLD_BINARY [downgrade], where downgrade is for a release that reads no filer.db with checksums.
. "${0%/*}/lib.sh"

binary=$2 downgrade=${3:-}
old() { start server "$binary" server -dir=/var/lib/weed -filer -s3; }

# step NAME stores a blob, a file and an object, and reads all that were stored.
step() {
	store "$1"
	await s3 "$key" -T "$scratch/files/$1" "127.0.0.1:8333/photos/$1"
	all_is_there
	for file in "$scratch"/files/*; do s3 "$key" "127.0.0.1:8333/photos/${file##*/}" | cmp - "$file"; done
	await says 'an object' s3 "$key" 127.0.0.1:8333/photos/a
}

rm -rf "${root:?}"/var/lib/weed/{*,.weed.*}
old
await first_key "$root/var/lib/weed"
key=$said
try_s3 "$key" 127.0.0.1
step old
for end in crash stop; do
	$end server
	start_unit server
	step "new-$end"
	$end server
	[[ -z $downgrade ]] || run weed filer.check -dir=/var/lib/weed/filer -downgrade
	old
	step "old-$end"
done
stop server
