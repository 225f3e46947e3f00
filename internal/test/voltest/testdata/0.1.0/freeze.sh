#!/bin/bash
# Makes the frozen directories beside this script: freeze.sh WEED, where WEED is the binary of commit d0622e6.
#
#   git worktree add --detach /tmp/d0622e6 d0622e6
#   (cd /tmp/d0622e6 && CGO_ENABLED=0 go build -o /tmp/weed-d0622e6 ./cmd/weed)
#   ./freeze.sh /tmp/weed-d0622e6
#
# It needs curl, jq and strace, which kills the binary at a chosen system call. README.md says what comes out.
set -Eeuo pipefail
weed=$(realpath "$1")
out=$(cd "$(dirname "$0")" && pwd)
work=$(mktemp -d)
cd "$work"
trap 'echo "line $LINENO: $BASH_COMMAND failed" >&2' ERR
trap 'kill -9 $(jobs -p) 2>/dev/null || true; rm -rf "$work"' EXIT

master=127.0.0.1:29333
servers=(127.0.0.1:28080 127.0.0.1:28081)

up() { # up ADDRESS: waits until a server is ready
	for _ in {1..600}; do
		if curl -sf -o /dev/null "http://$1/readyz"; then return; fi
		sleep 0.05
	done
	echo "$1 is not ready" >&2; cat log-* >&2; exit 1
}

# start DIR VOLUME_SERVERS [WRAP...]: runs a master and volume servers on what is in DIR; WRAP comes before the first
# volume server's command line.
start() {
	local dir=$1 n=$2; shift 2
	"$weed" master -ip=127.0.0.1 -port=29333 -mdir="$dir/master" -pulseSeconds=1 -garbageThreshold=1 2>>log-master &
	pids=($!)
	local wrap=("$@") i
	for ((i = 0; i < n; i++)); do
		"${wrap[@]}" "$weed" volume -ip=127.0.0.1 -port=$((28080 + i)) -dir="$dir/volume$i" -mserver=$master -pulseSeconds=1 -max=40 2>>log-volume$i &
		pids+=($!); wrap=()
	done
	for ((i = 0; i < n; i++)); do up "${servers[i]}"; done
	up $master
}

stop() { kill -"$1" "${pids[@]}" 2>/dev/null || true; wait "${pids[@]}" 2>/dev/null || true; } # stop SIGNAL

assign() { # assign PARAMETERS: prints a new fid
	for _ in {1..200}; do
		if curl -sf "http://$master/dir/assign?$1" | jq -er .fid; then return; fi
		sleep 0.05
	done
	echo "no fid for $1" >&2; exit 1
}

note() { grep -qxF "$1" fids || echo "$1" >>fids; }

put() { # put FID FILE [CURL_ARGUMENTS...]: uploads, and notes the fid; QUERY goes into the URL
	local fid=$1 file=$2; shift 2
	curl -sf -o /dev/null -X PUT "$@" --data-binary @"$file" "http://$at/$fid${QUERY:-}"
	note "$fid"
}

delete() { curl -sf -o /dev/null -X DELETE "http://$at/$1"; }

# ask: prints what the server at $at answers for each fid: status, length and checksum of the body, header fields.
ask() {
	local fid
	while read -r fid; do
		local status
		status=$(curl -s -L -o body -D head -w '%{http_code}' "http://$at/$fid")
		printf '%s\t%s\t%s\t%s' "$fid" "$status" "$(stat -c %s body)" "$(sha256sum body | cut -c1-64)"
		if [[ $status == 200 ]]; then
			tr -d '\r' <head | { grep -iE '^(etag|content-type|content-disposition|content-encoding|last-modified|owner|cache-control):' || true; } |
				sort | while read -r line; do printf '\t%s' "$line"; done
		fi
		printf '\n'
	done <fids
}

# freeze CASE SERVERS TEXT: keeps the directory store, and what the binary answers when it is started on a copy of it.
freeze() {
	rm -f store/*/.weed.lock
	tar -C store --sort=name --owner=0 --group=0 --numeric-owner --mtime=@0 -cf - . | gzip -9n >"$out/$1.tar.gz"
	rm -rf copy; cp -a store copy
	start copy "$2"
	{ printf '# %s\n' "$3"; ask; } >"$out/$1.txt"
	stop TERM
}

# grow COLLECTION [PARAMETERS]: makes one volume, where an assign alone would make several.
grow() {
	for _ in {1..200}; do
		if curl -sf -o /dev/null "http://$master/vol/grow?count=1&collection=$1${2:-}"; then return; fi
		sleep 0.05 # the master has not heard of all servers
	done
	echo "no volume for $1 ${2:-}" >&2; exit 1
}

# killAt SYSTEM_CALL PATH COMMAND...: runs the binary and kills it as it is about to make the call on the path.
killAt() {
	local call=$1 path=$2 status=0; shift 2
	strace -f -qq -o "$work/trace" -e trace="$call" -e inject="$call":signal=SIGKILL -P "$path" "$@" >>"$work/log-tools" 2>&1 || status=$?
	[[ $status == 137 ]] || { echo "not killed at $call of $path, but ended with $status: $*" >&2; exit 1; }
}

# inFlight FID FILE...: kills the server at $at when it has written the files, and before it syncs them.
inFlight() {
	local pid
	pid=$(lsofPort "${at#*:}")
	strace -f -qq -o "$work/trace" -e trace=fdatasync -e inject=fdatasync:signal=SIGKILL -p "$pid" 2>strace-log &
	local tracer=$!
	until grep -q . "/proc/$pid/status" && [[ $(awk '/TracerPid/ {print $2}' "/proc/$pid/status") != 0 ]]; do sleep 0.01; done
	curl -s -o /dev/null -X PUT --data-binary @"$2" "http://$at/$1" && { echo "$1 was acknowledged" >&2; exit 1; }
	note "$1"
	wait $tracer || true
}

# lsofPort PORT: prints the id of the volume server that has this port.
lsofPort() { pgrep -P $$ -f "^$weed volume .*-port=$1 "; }

# Payloads: text that compresses well, as the archives are part of the repository.
seq 1 20 >small; seq 1 200 >other; : >empty
yes 'a blob that is sent from the page cache' | head -c 200000 >medium || true
yes 'a blob of several pieces of the log, each as dull as the one before' | head -c 3000000 >large || true
gzip -9n <medium >medium.gz

: >fids
at=${servers[0]}
start store 1

# What a record can hold, in volumes of three collections.
grow ''; grow pictures; grow brief '&ttl=1m'; grow brief '&ttl=200y'
put "$(assign collection=)" small
b=$(assign collection=); put "$b" small; put "$b" other; put "$b" medium
c=$(assign collection=); put "$c" other; delete "$c"
put "$(assign collection=)" large
put "$(assign collection=)" empty
put "$(assign collection=)" small -H 'Content-Type: image/png' -H 'Content-Disposition: attachment; filename="a ü name.png"'
put "$(assign collection=)" medium.gz -H 'Content-Type: text/plain' -H 'Content-Encoding: gzip'
put "$(assign collection=)" small -H 'Seaweed-Owner: somebody' -H 'Seaweed-Cache-Control: max-age=60'
QUERY='?ts=1700000000' put "$(assign collection=pictures)" other
QUERY='?ttl=150y' put "$(assign collection=pictures)" small
QUERY='?ttl=1m' put "$(assign collection=pictures)" small
put "$(assign 'collection=brief&ttl=1m')" small
put "$(assign 'collection=brief&ttl=200y')" small
sleep 61 # the minute of the ttls
stop TERM
freeze clean 1 'Stopped with SIGTERM. All that a record can hold, overwritten and deleted blobs, ttls of a minute and of centuries.'

# Compacted while it is served, written to, then killed: the index files lack their ends.
start store 1
d=$(assign collection=); put "$d" medium; delete "$d"
curl -sf -o /dev/null "http://$master/vol/vacuum?garbageThreshold=0.0001"
put "$b" small; put "$(assign collection=)" other; put "$(assign collection=pictures)" medium
delete "$(head -1 fids)"
stop KILL
freeze killed 1 'Compacted by the server, written to, and killed while nothing was under way.'

# Killed between the write and the sync of a put that replaces a blob, and of a new one.
start store 1
inFlight "$b" large
stop KILL
freeze unsynced 1 'Killed between the write of a large blob and its sync. It was to replace another one.'

# Volumes whose compaction was killed at each step of the exchange of files, and backups that were killed at theirs. The
# renames that follow on a kill are made by hand, as the next start would make them.
rm -rf store; : >fids
start store 1
for i in {1..7}; do
	grow "c$i"
	b[i]=$(assign collection=c$i); put "${b[i]}" medium; put "${b[i]}" small
	c=$(assign collection=c$i); put "$c" other; delete "$c"
	put "$(assign collection=c$i)" other
done
backup() { "$weed" backup -server=$master -dir=backup -collection="c$1" -volumeId="$1" 2>>"$work/log-tools" >&2; }
for i in 5 6 7; do backup $i; done
curl -sf -o /dev/null "http://$master/vol/vacuum?garbageThreshold=0.0001"
for i in 5 6 7; do killAt renameat backup/c${i}_$i.dat "$weed" backup -server=$master -dir=backup -collection=c$i -volumeId=$i; done
for i in {1..4}; do put "${b[i]}" medium; put "${b[i]}" other; done
stop TERM
rm store/volume0/c[567]_*
mv backup/c[567]_* store/volume0
cd store/volume0
for i in 6 7; do mv c${i}_$i.dat.backup c${i}_$i.dat; done
mv c7_7.idx.backup c7_7.idx; mv c7_7.meta.backup c7_7.meta
compact() { killAt renameat "$2" "$weed" compact -dir=. -collection="c$1" -volumeId="$1"; }
compact 1 c1_1.meta
for i in 2 3 4; do compact $i c${i}_$i.cpd; done
for i in 3 4; do mv c${i}_$i.cpd c${i}_$i.dat; done
mv c4_4.cpx c4_4.idx
cd ../..
freeze exchange 1 'Killed while files were exchanged. Volumes 1 to 4 were being compacted: 1 before that was decided, 2 to 4 before each rename. Volumes 5 to 7 were backups, likewise.'

# Two servers with copies of a volume: stopped, then killed with a put under way that the other one may have.
rm -rf store; : >fids
start store 2
grow '' '&replication=001'
at=$(curl -s "http://${servers[0]}/internal/volume/replication?volumeId=1" | jq -er .primary)
put "$(assign replication=001)" small
b=$(assign replication=001); put "$b" medium; put "$b" other
c=$(assign replication=001); put "$c" other; delete "$c"
put "$(assign replication=001)" large
curl -sf -o /dev/null "http://$master/vol/vacuum?garbageThreshold=0.0001"
put "$(assign replication=001)" empty
stop TERM
freeze pair 2 'Two copies of a volume, compacted once. All servers stopped with SIGTERM.'
start store 2
put "$b" small; delete "$(head -1 fids)"; put "$(assign replication=001)" other
d=$(assign replication=001); inFlight "$d" medium
stop KILL
freeze pair-killed 2 'Two copies of a volume. The primary was killed between the write of a new blob, the last one, and its sync; then all others were.'
printf '%s\t404\n' "$d" >>"$out/pair-killed.txt"
