#!/bin/bash
# Made the archive beside this script: freeze.sh WEED, where WEED is the binary of the release 0.7.0.
# Needs a network namespace of its own, curl, jq, openssl and zstd.
#
# stripes.tar.gz holds one machine with -survive=2 and five disks that was killed, its backup, cluster.secret, and in keys/ the keys of the users.
# It has shards and a trusted time. The collections open, closed, rebuilt and dissolving each have one set of 3+2, with the object of that name
# in the bucket stripes. The first column of the set rebuilt was lost and computed again. The backup is from before the dissolving.
# The archive stays as it is: a later release gets a directory of its own.

# The helpers and the objects are the same as for 0.4.0, so that one test reads the stores of both releases.
# shellcheck disable=SC1090 # the script up to its first step
source <(sed '/^chmod 755/,$d' "$(dirname "$0")/../0.4.0/freeze.sh")

boot() { start 1 -dir="$work/unused" '-disks=data1/d{1...5}' -disks.sameDevice -survive=2 -master.repairDelay=5s; }
has_five_copies() { shell 'store.list -json' | jq -e '.stores[0].copies == 5'; }
# set_of COLLECTION FILTER applies a filter of jq to the masters' view of the only set of a collection.
set_of() { shell "erasure.status -json -collection=$1" | jq -e ".sets | select(length == 1)[0] | $2"; }
# columns_of COLLECTION FILTER applies a filter to the columns on the disks. An ordinary volume gives null.
columns_of() { jq -es "map(.column) | $2" data1/*/"$1"_*.meta; }
# A gateway writes copies while it has no set, so this is repeated until a column has the content.
put_striped() { s3 "stripes/$1" -T "$(content "$1" 400001)" && grep -q "$1" data1/*/"$1_$(set_of "$1" .volumeId).dat"; }
has_ordinary_column() { curl -fsS --noproxy '*' -u "$(<keys/first)" "$master/dir/lookup?volumeId=$1" | grep -q '"ordinary": *true'; }

mkdir -p "$work"/{stripes,unused,packed}
(umask 077 && "$weed" secret >"$work/cluster.secret")
cd "$work/stripes"
boot
await has_five_copies
await shell 'erasure.set -collection=cold off' # so its object gets shards, and no stripe
for name in open closed rebuilt dissolving; do
	await shell "fs.configure -prefix=/buckets/stripes/$name -collection=$name"
done
fill
raise
await encode
await is_coded

s3 stripes -X PUT
await put_striped rebuilt
rebuilt=$(set_of rebuilt .volumeId)
stop
rm data1/*/"rebuilt_$rebuilt".*
boot
await columns_of rebuilt 'any(.epoch > 1)'
await set_of rebuilt '.intact == 5'

for name in open closed dissolving; do await put_striped $name; done
upload=$(s3 'stripes/open-parts?uploads=' -X POST | grep -oP '<UploadId>\K[^<]+')
etag=$(s3 "stripes/open-parts?partNumber=1&uploadId=$upload" -T "$(content open-parts 400001)" -w '%header{etag}')
s3 "stripes/open-parts?uploadId=$upload" -d "<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>$etag</ETag></Part></CompleteMultipartUpload>"
shell 'erasure.set -collection=closed off'
await set_of closed '.state == "closed"'
open=$(set_of open 'select(.state == "open").volumeId') dissolving=$(set_of dissolving .volumeId)
await "$weed" health -synced $master
"$weed" backup -all -server=$master -to=backup -secretFile=cluster.secret

# Nothing pauses a dissolving. If the kill comes too late, a check below fails: run the script again.
shell 'erasure.set -collection=dissolving copies'
await has_ordinary_column $((dissolving + 4))
stop
out=$work pack stripes

# The archive gets its place only if it has all that it is for. The phase 1 is open, and 2 is closed.
cd "$work/packed"
tar -xzf ../stripes.tar.gz
ls data1/*/*.shard
columns_of open 'map(values.phase) == [1, 1, 1, 1, 1]'
grep -q open-parts data1/*/"open_$open.dat"
columns_of closed 'map(values.phase) == [2, 2, 2, 2, 2]'
jq -e '.column.epoch > 1' data1/*/"rebuilt_$rebuilt.meta"
grep -q rebuilt data1/*/"rebuilt_$rebuilt.dat"
for id in $(seq "$dissolving" $((dissolving + 2))); do cat data1/*/"dissolving_$id.meta"; done |
	jq -es 'any(.column == null) and any(.column.phase == 2)' # one data column is an ordinary volume, and another has not begun
(($(find data1 \( -name clock -o -name .weed.clock \) -size +0 | wc -l) == 10)) # of five masters and five volume servers
# A point has a header and a checksum of 8 bytes each.
tail -c +9 backup/points/*.point-* | head -c -8 | zstd -d | jq -e '.masters.clock.since > 0 and ([.volumes[].column | values] | length == 4 * 3)'
mv ../stripes.tar.gz "$out"
