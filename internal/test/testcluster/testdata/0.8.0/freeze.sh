#!/bin/bash
# Made the archives beside this script: freeze.sh WEED, where WEED is the binary of the release 0.8.0.
# Needs a network namespace of its own, curl, jq, openssl and zstd.
#
# Each archive holds the directories of servers that were killed, cluster.secret, and in keys/ the keys of the users.
#
# narrow.tar.gz holds one machine with -survive=1 and four disks. In the bucket stripes, the object wide is a stripe of 3+1, and the object
# narrow is a stripe of 2+1 from a time without the fourth disk. Their fragments have block checksums. The backup has a complete point,
# and a later point of format 3, which lacks the chunk of the file /docs/lost. That file was deleted afterwards.
#
# accepted.tar.gz holds a store that was taken over twice with -acceptStore, and store.id has its id:
#   - data1 is a weed server that has replaced a lost one. It has taken over the separate volume server in data2, with the blob of blob.fid.
#   - data3 is the metadata of a filer that has come from another store, with the empty file /docs/moved.
#
# The archives stay as they are: a later release gets a directory of its own.

# The helpers and the objects are the same as for 0.4.0, so that one test reads the stores of both releases.
# shellcheck disable=SC1090 # the script up to its first step
source <(sed '/^chmod 755/,$d' "$(dirname "$0")/../0.4.0/freeze.sh")

http() { curl -fsS --noproxy '*' -u "$(<keys/first)" "$@"; }
# point NUMBER prints the path of a restore point, and format_of prints the format of such a file.
point() { find backup/points -name '*.point-*' | sort | sed -n "$1p"; }
format_of() { od -An -tu1 -j6 -N1 "$1" | tr -d ' '; }

mkdir -p "$work"/{narrow,accepted,other,unused}
(umask 077 && "$weed" secret >"$work/cluster.secret")

cd "$work/narrow"
boot() { start 1 -dir="$work/unused" '-disks=data1/d{1...4}' -disks.sameDevice -survive=1 -master.repairDelay=1h; }
# set_with COLUMNS prints the first volume of the set that has so many columns.
set_with() { shell 'erasure.status -json -collection=stripes' | jq -e ".sets | map(select(.volumes == $1))[0].volumeId"; }
# A gateway writes copies while it has no set, so this is repeated until a column has the content.
put_striped() { s3 "stripes/$1" -T "$(content "$1" 400001)" && grep -q "$1" data1/*/"stripes_$(set_with "$2").dat"; }
back_up() { "$weed" backup -all -server=$master -to=backup -secretFile=cluster.secret; }
boot
await has_three_copies
await shell 'erasure.set -collection=cold off'
await shell 'fs.configure -prefix=/buckets/stripes/ -collection=stripes'
fill
raise
s3 stripes -X PUT
await put_striped wide 4
stop
mv data1/d4 "$work/d4" && touch data1/d4 # so that the server can create no directory there
boot
await put_striped narrow 3
stop
rm data1/d4 && mv "$work/d4" data1/d4
boot
await http -T "$(content lost 50000)" $filer/docs/lost
await "$weed" health -synced $master
back_up
"$weed" delete -master=$master -secretFile=cluster.secret "$(http "$filer/docs/lost?metadata=true" | jq -er '.chunks[0].file_id')"
back_up && exit 1
http -X DELETE $filer/docs/lost
narrow=$(set_with 3)
stop
grep -q Blocks data1/*/"stripes_$narrow.dat"
[[ $(format_of "$(point 1)") == 2 && $(format_of "$(point 2)") == 3 ]]
pack narrow

# serve ROLE FLAG... starts a separate server.
serve() {
	"$weed" "$@" -ip=127.0.0.1 -master=$master -pulseSeconds=1 -secretFile=cluster.secret 2>>"$work/log" &
	servers+=($!)
}
create_key() { await shell s3.key.list && shell 's3.key.create -actions=Admin first' | key_of >keys/first; }
cd "$work/other"
mkdir keys
start 1
serve filer -dir=../accepted/data3 -port=28883
create_key
await http -T "$(content moved 0)" 127.0.0.1:28883/docs/moved
stop

cd "$work/accepted"
mkdir keys
start 1 -dir="$work/lost" -volume.max=0
serve volume -dir=data2 -port=28020
create_key
await http $master/dir/assign
"$weed" upload -master=$master -secretFile=cluster.secret "$(content blob 3000)" | jq -er '.[0].fid' >blob.fid
grep -q blob data2/*.dat
jq -er .store data2/.weed.cluster >store.id
stop
rm -r keys
serve volume -dir=data2 -port=28020
await curl -s --noproxy '*' 127.0.0.1:28020/healthz
start 1 -acceptStore="$(<store.id)"
await curl -fsSL --noproxy '*' "$master/$(<blob.fid)"
fill
raise
serve filer -dir=data3 -port=28883 -acceptStore="$(<store.id)"
await http 127.0.0.1:28883/readyz
await http -T "$(content later 9000)" 127.0.0.1:28883/docs/later
await "$weed" health -synced $master
stop
jq -e --arg id "$(<store.id)" '.store == $id and .cluster[:16] != $id' data2/.weed.cluster
pack accepted
