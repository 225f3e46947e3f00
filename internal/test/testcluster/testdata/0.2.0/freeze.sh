#!/bin/bash
# Made the archives beside this script: freeze.sh WEED, where WEED is the binary of the release 0.2.0. Needs curl, jq, openssl and Redis 7.
#
# Each archive holds the -dir of a `weed server -filer -s3` that was killed, and in keys/ the keys of its users. redis.tar.gz also
# holds redis.aof, the commands that fill an empty Redis. The archives stay as they are: a later release gets a directory of its own.
set -Eeuo pipefail
weed=$(realpath "$1") out=$(cd "$(dirname "$0")" && pwd) work=$(mktemp -d)
trap 'echo "line $LINENO: $BASH_COMMAND failed" >&2' ERR
trap 'kill -9 $(jobs -p) 2>/dev/null || true; rm -rf "$work"' EXIT
master=127.0.0.1:29333 filer=127.0.0.1:28888 gateway=127.0.0.1:28333

await() { for _ in {1..600}; do "$@" &>/dev/null && return; sleep 0.05; done; "$@"; }
http() { curl -fsS --noproxy '*' "$@"; }
shell() { "$weed" shell -master=$master -filer=$filer -s3=$gateway -secretFile=data/cluster.secret -c "$1"; }
s3() { http --aws-sigv4 aws:amz:us-east-1:s3 -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' -u "$(<keys/first)" "${@:2}" "$gateway/$1"; }
key_of() { grep -oP 'AWS_(ACCESS_KEY_ID|SECRET_ACCESS_KEY)=\K\S+' | paste -sd:; }
# content NAME BYTES writes a file that repeats a line with the name, and prints its path.
content() { head -c "$2" <(yes "$1") >"$work/content" && echo "$work/content"; }
begin() { s3 "photos/$1?uploads=" -X POST | grep -oP '<UploadId>\K[^<]+'; }
# part KEY UPLOAD NUMBER BYTES prints the element for the completion.
part() { s3 "photos/$1?partNumber=$3&uploadId=$2" -T "$(content "part$3x" "$4")" -w "<Part><PartNumber>$3</PartNumber><ETag>%header{etag}</ETag></Part>"; }
setting() { s3 "photos?$1=" -X PUT -H "Content-MD5: $(printf %s "$2" | openssl md5 -binary | base64)" -d "$2"; }

# fill FLAG... starts a server in the current directory, fills it and kills it.
fill() {
	"$weed" server -dir=data -filer -s3 -master.port=29333 -volume.port=28080 -filer.port=28888 -s3.port=28333 -filer.maxMB=1 \
		-volume.max=4 "$@" 2>"$work/log" &
	local server=$! id parts
	await test -s data/s3.first-key
	mkdir keys
	key_of <data/s3.first-key >keys/first
	echo '{"Version":"2012-10-17","Statement":[{"Effect":"Deny","Action":"s3:GetObject","Resource":"arn:aws:s3:::photos/medium"}]}' >"$work/policy"
	shell "group.set -actions=Read:photos staff; policy.set -file=$work/policy notmedium; user.set -groups=staff -policies=notmedium alice"
	shell 'user.key alice' | key_of >keys/alice
	shell 's3.key.create -actions=Read:photos bob' | key_of >keys/bob
	shell "s3.key.disable $(cut -d: -f1 keys/bob); fs.configure -prefix=/logs/ -collection=logs"

	await http $master/dir/assign
	http -F "file=@$(content blob 3000);filename=a.bin" $master/submit | jq -r .fid >blob.fid
	http -T "$(content small 100)" -H 'Content-Type: text/x-small' $filer/docs/deep/small
	http -T "$(content chunks 2500000)" $filer/docs/chunks
	http -T "$(content logged 9000)" $filer/logs/a
	http -T "$(content deleted 9000)" $filer/docs/deleted
	http -X DELETE $filer/docs/deleted

	await s3 photos -X PUT
	s3 photos/public/small -T "$(content small 100)" -H 'x-amz-meta-camera: old' -H 'x-amz-tagging: year=2026'
	s3 photos/medium -T "$(content medium 70000)"
	s3 photos/chunks -T "$(content chunks 9000000)"
	id=$(begin parts)
	parts=$(part parts "$id" 1 5242880)$(part parts "$id" 2 1000)
	s3 "photos/parts?uploadId=$id" -X POST -H 'Content-Type: application/xml' -d "<CompleteMultipartUpload>$parts</CompleteMultipartUpload>"
	id=$(begin open)
	part open "$id" 1 20000
	setting tagging '<Tagging><TagSet><Tag><Key>team</Key><Value>press</Value></Tag></TagSet></Tagging>'
	setting cors '<CORSConfiguration><CORSRule><AllowedOrigin>https://app.example.com</AllowedOrigin><AllowedMethod>GET</AllowedMethod></CORSRule></CORSConfiguration>'
	setting policy '{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::photos/public/*"}]}'
	kill -9 $server
	wait $server || true
}

pack() { tar --sort=name --owner=0 --group=0 --numeric-owner -c -- * | gzip -9n >"$out/$1.tar.gz"; }

mkdir "$work"/{embedded,redis,redis-server}
cd "$work/embedded"
fill
pack embedded

cd "$work/redis"
redis-server --bind 127.0.0.1 --port 26379 --dir "$work/redis-server" --save '' --aof-use-rdb-preamble no >/dev/null &
await redis-cli -p 26379 ping
fill -filer.redis.server=127.0.0.1:26379
redis-cli -p 26379 config set appendonly yes
await cp "$work/redis-server/appendonlydir/appendonly.aof.1.base.aof" redis.aof
pack redis
