#!/bin/bash
# Made the archive beside this script: freeze.sh WEED, where WEED is the binary of the release 0.5.0.
# Needs a network namespace of its own, curl, jq and openssl.
#
# survive.tar.gz holds one machine that was killed, its backup, cluster.secret, and in keys/ the keys of the users.
# The machine has -survive=2, five disks with shards, and two directories of -disks.metadata. A scrub has run.
# The archive stays as it is: a later release gets a directory of its own.

# The helpers and the objects are the same as for 0.4.0, so that one test reads the stores of both releases.
# shellcheck disable=SC1090 # the script up to its first step
source <(sed '/^chmod 755/,$d' "$(dirname "$0")/../0.4.0/freeze.sh")

has_five_copies() { shell 'store.list -json' | jq -e '.stores[0].copies == 5'; }
has_scrubbed() { find data1 -name .weed.scrub | grep .; }

mkdir -p "$work"/{survive/data1/ssd{1,2},unused}
(umask 077 && "$weed" secret >"$work/cluster.secret")
cd "$work/survive"
start 1 -dir="$work/unused" '-disks=data1/d{1...5}' '-disks.metadata=data1/ssd{1...2}' -disks.sameDevice -survive=2
await has_five_copies
fill
raise
await encode
await is_coded
await has_scrubbed
"$weed" backup -all -server=$master -to=backup -secretFile=cluster.secret
stop
pack survive
