#!/bin/bash
# Made the archives beside this script: freeze.sh WEED, where WEED is the binary of the release 0.4.0.
# Needs root, a network namespace of its own, curl, jq, openssl and PostgreSQL.
#
# Each archive holds the directories of servers that were killed, cluster.secret, and in keys/ the keys of the users.
# The store of embedded.tar.gz has the first format, and all others are raised. postgres.tar.gz also holds the commands that fill an empty database.
# disks.tar.gz holds one machine with three disks and shards, and its backup. mirror.tar.gz holds a home and its mirror, which lacks one change.
# The archives stay as they are: a later release gets a directory of its own.
set -Eeuo pipefail
weed=$(realpath "$1") out=$(cd "$(dirname "$0")" && pwd) work=$(mktemp -d)
trap 'echo "line $LINENO: $BASH_COMMAND failed" >&2; tail "$work/log" >&2' ERR
trap 'kill -9 $(jobs -p) 2>/dev/null || true; rm -rf "$work"' EXIT
master=127.0.0.1:29310 filer=127.0.0.1:28881 gateway=127.0.0.1:28331 servers=()

await() { for _ in {1..600}; do "$@" &>/dev/null && return; sleep 0.1; done; "$@"; }
shell() { "$weed" shell -master=$master -filer=$filer -s3=$gateway -secretFile=cluster.secret -c "$1"; }
s3() { curl -fsS --noproxy '*' --aws-sigv4 aws:amz:us-east-1:s3 -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' -u "$(<keys/first)" "${@:2}" "$gateway/$1"; }
key_of() { grep -oP 'AWS_(ACCESS_KEY_ID|SECRET_ACCESS_KEY)=\K\S+' | paste -sd:; }
# content NAME BYTES writes a file that repeats a line with the name, and prints its path.
content() { head -c "$2" <(yes "$1") >"$work/content" && echo "$work/content"; }
setting() { s3 "$1=" -X PUT -H "Content-MD5: $(printf %s "$2" | openssl md5 -binary | base64)" -d "$2"; }

# start NUMBER FLAG... starts a machine in the current directory. A later flag overrides an earlier one.
start() {
	test -e cluster.secret || cp "$work/cluster.secret" .
	"$weed" server -dir="data$1" -ip=127.0.0.1 -filer -s3 -master.port="293${1}0" -volume.port="280${1}0" -filer.port="2888$1" -s3.port="2833$1" -filer.maxMB=1 \
		-volume.max=40 -pulseSeconds=1 -secretFile=cluster.secret "${@:2}" 2>>"$work/log" &
	servers+=($!)
}

fill() {
	mkdir keys
	await shell s3.key.list
	shell 's3.key.create -actions=Admin first' | key_of >keys/first
	shell 'user.set -actions=Read:vault alice; s3.kms.create payroll; fs.configure -prefix=/buckets/vault/cold -collection=cold'
	shell 'user.key alice' | key_of >keys/alice
	await s3 vault -X PUT -H 'x-amz-bucket-object-lock-enabled: true' -H 'x-amz-object-ownership: ObjectWriter'
	await s3 vault/cold -T "$(content cold 1500000)"
	await s3 vault/versions -T "$(content old 70000)" -H 'x-amz-tagging: age=old'
	s3 vault/versions -T "$(content new 100)" -H 'x-amz-meta-camera: new' -H 'x-amz-acl: authenticated-read'
	s3 vault/deleted -T "$(content deleted 100)"
	s3 vault/deleted -X DELETE
	s3 vault/locked -T "$(content locked 9000)" -H "Content-MD5: $(openssl md5 -binary "$work/content" | base64)" -H 'x-amz-object-lock-legal-hold: ON' \
		-H 'x-amz-object-lock-mode: COMPLIANCE' -H 'x-amz-object-lock-retain-until-date: 2200-01-01T00:00:00Z'
	s3 vault/sealed -T "$(content sealed 9000)" -H 'x-amz-server-side-encryption: AES256'
	s3 vault/named -T "$(content named 100)" -H 'x-amz-server-side-encryption: aws:kms' -H 'x-amz-server-side-encryption-aws-kms-key-id: payroll'
	setting 'vault?lifecycle' '<LifecycleConfiguration><Rule><ID>tmp</ID><Status>Enabled</Status><Filter><Prefix>tmp/</Prefix></Filter><Expiration><Days>1</Days></Expiration></Rule></LifecycleConfiguration>'
}

# raise stores what needs the second format.
raise() {
	await shell 'store.upgrade -yes'
	s3 'vault/named?legal-hold=' -X PUT -d '<LegalHold><Status>OFF</Status></LegalHold>' \
		-H "Content-MD5: $(printf '<LegalHold><Status>OFF</Status></LegalHold>' | openssl md5 -binary | base64)"
	setting 'vault?website' '<WebsiteConfiguration><IndexDocument><Suffix>start.html</Suffix></IndexDocument></WebsiteConfiguration>'
}

# stop kills the servers, and the processes of their disks.
stop() {
	local children
	children=$(for server in "${servers[@]}"; do cat "/proc/$server"/task/*/children; done)
	# shellcheck disable=SC2086 # several ids
	kill -9 "${servers[@]}" $children || true
	wait "${servers[@]}" || true
	servers=()
}
pack() { tar --sort=name --owner=0 --group=0 --numeric-owner --exclude='*.reserve' -c -- * | gzip -9n >"$out/$1.tar.gz"; }
encode() { shell "erasure.set -volume=$(shell 'volume.list -json -collection=cold' | jq 'map(select(.copies[0].sizeBytes > 100000))[0].id') auto"; }
is_coded() { shell 'erasure.status -json -collection=cold' | jq -e 'any(.volumes[]; .state == "coded")'; }
has_three_copies() { shell 'store.list -json' | jq -e '.stores[0].copies == 3'; }
as_postgres() { (cd / && setpriv --reuid=postgres --regid=postgres --clear-groups "$(echo /usr/lib/postgresql/*/bin)/$1" "${@:2}"); }
at_mirror() { "$weed" shell -master=127.0.0.1:29320 -filer=127.0.0.1:28882 -s3=127.0.0.1:28332 -secretFile=mirror.secret -c "$1"; }
has_alice() { at_mirror user.list | grep alice; }
has_set_aside() { at_mirror 'site.aside vault' | grep gone; }

chmod 755 "$work"
mkdir "$work"/{embedded,postgres,postgres-server,disks,mirror}
(umask 077 && "$weed" secret >"$work/cluster.secret")

cd "$work/embedded"
start 1
fill
stop
pack embedded

cd "$work/postgres"
chown postgres "$work/postgres-server"
as_postgres initdb -D "$work/postgres-server" --auth=trust --no-sync --locale=C >/dev/null
as_postgres pg_ctl -D "$work/postgres-server" -o "-p 25432 -k $work/postgres-server" -l "$work/postgres-server/log" start
start 1 -filer.postgres=postgres://postgres@127.0.0.1:25432/postgres
fill
raise
stop
as_postgres pg_dump -h 127.0.0.1 -p 25432 --inserts --no-owner --no-privileges --exclude-table-data=weed_processes postgres | grep -v '^\\' >postgres.sql
as_postgres pg_ctl -D "$work/postgres-server" -m immediate stop
pack postgres

cd "$work/disks"
mkdir "$work/unused"
start 1 -dir="$work/unused" '-disks=data1/d{1...3}' -disks.sameDevice
await has_three_copies
fill
raise
await encode
await is_coded
"$weed" backup -all -server=$master -to=backup -secretFile=cluster.secret
stop
pack disks

cd "$work/mirror"
(umask 077 && "$weed" secret >mirror.secret)
start 1
start 2 -secretFile=mirror.secret
fill
raise
await at_mirror 'store.upgrade -yes'
at_mirror "site.key -all -endpoint=http://$gateway -o=$work/link.key a"
shell "site.add -endpoint=http://127.0.0.1:28332 -credentials=$work/link.key b; site.mirror -to=b -all"
version=$(s3 vault/gone -T "$(content gone 9000)" -o /dev/null -w '%header{x-amz-version-id}')
await shell 'site.verify b'
s3 "vault/gone?versionId=$version" -X DELETE
await has_set_aside
await has_alice
kill -9 "${servers[1]}"
wait "${servers[1]}" || true
servers=("${servers[0]}")
s3 vault/unsent -T "$(content unsent 9000)"
stop
pack mirror
