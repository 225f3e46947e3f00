#!/usr/bin/env bash
# Backups with restic: made, checked, restored and pruned.
set -euo pipefail
: "${AWS_ENDPOINT_URL:?}"
export RESTIC_REPOSITORY=s3:$AWS_ENDPOINT_URL/restic/repository RESTIC_PASSWORD=password RESTIC_CACERT=$AWS_CA_BUNDLE
mkdir -p tree/sub
for i in {1..20}; do echo "$i" > "tree/f $i"; done
head -c 20000000 /dev/urandom > tree/sub/large

restic init --quiet
restic backup --quiet tree
cp -r tree first
head -c 10000000 /dev/urandom > tree/sub/large
rm "tree/f 1"
restic backup --quiet tree
restic check --quiet --read-data
snapshot=$(restic snapshots --json | grep -oE '"short_id":"[0-9a-f]+"' | head -1 | cut -d'"' -f4)
restic restore --quiet "$snapshot" --target first.back
diff -r first first.back/tree
restic forget --quiet --keep-last 1 --prune
restic check --quiet --read-data
restic restore --quiet latest --target back
diff -r tree back/tree
