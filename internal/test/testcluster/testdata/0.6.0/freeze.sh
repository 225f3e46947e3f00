#!/bin/bash
# Made the archive beside this script: freeze.sh WEED, where WEED is the binary of the release 0.6.0.
# Needs a network namespace of its own, curl, jq and openssl.
#
# disks.tar.gz holds one machine with four disks that was killed, its backup, cluster.secret, and in keys/ the keys of the users.
# The shards of the collection cold have garbage, and the bucket slash drops the leading slash. The only copy of the collection marked has the
# mark of a lost record, which the backup has intact. fids/ has the file ids of the blobs.
# The archive stays as it is: a later release gets a directory of its own.

# The helpers and the objects are the same as for 0.4.0, so that one test reads the stores of both releases.
# shellcheck disable=SC1090 # the script up to its first step
source <(sed '/^chmod 755/,$d' "$(dirname "$0")/../0.4.0/freeze.sh")

http() { curl -fsS --noproxy '*' "$@"; }
# blobs QUERY NAME:BYTES... stores blobs in one volume, and sets $volume, $url and $token.
blobs() {
	local fid blob n=0
	token=$(http -u "$(<keys/first)" "$master/dir/assign?count=$#&$1" -o "$work/assigned" -w '%header{authorization}')
	fid=$(jq -r .fid "$work/assigned") url=$(jq -r .url "$work/assigned")
	for blob in "${@:2}"; do
		printf %s "${fid}_$((++n))" >"fids/${blob%:*}"
		http -T "$(content "${blob%:*}" "${blob#*:}")" -H 'Content-Type: image/png' -H "Authorization: $token" "$url/${fid}_$n"
	done
	volume=${fid%,*}
}

mkdir -p "$work"/{disks/fids,unused}
(umask 077 && "$weed" secret >"$work/cluster.secret")
cd "$work/disks"
start 1 -dir="$work/unused" '-disks=data1/d{1...4}' -disks.sameDevice
await has_three_copies
fill
raise

s3 slash -X PUT
await setting 'slash?leading-slash' '<LeadingSlash><Drop>true</Drop></LeadingSlash>'
await s3 slash//a -T "$(content slash 100)"

blobs collection=cold garbage:9000 coded:900000
http -X DELETE -H "Authorization: $token" "$url/$(<fids/garbage)"
await shell "erasure.set -volume=$volume auto"
await is_coded
grep -q garbage data1/*/*.shard

blobs 'collection=marked&replication=000' before:9000 lost:9000 after:9000
"$weed" backup -all -server=$master -to=backup -secretFile=cluster.secret
log=$(echo data1/*/"marked_$volume.dat") disk=${log:7:1}
printf damage | dd of="$log" bs=1 conv=notrunc seek=$(($(grep -abom1 lost "$log" | cut -d: -f1) + 5000))
shell "volume.move -volumeId=$volume -from=127.0.0.1:2801$((disk - 1)) -to=127.0.0.1:2801$((disk % 4))"
grep '"marked":' data1/*/"marked_$volume.meta"
stop
pack disks
