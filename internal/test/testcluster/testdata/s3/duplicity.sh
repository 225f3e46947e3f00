#!/usr/bin/env bash
# Backups with duplicity: full and incremental, verified, restored, and the old ones removed.
set -euo pipefail
: "${AWS_ENDPOINT_URL:?}"
aws s3 mb s3://duplicity >/dev/null
run() { duplicity "$1" --no-encryption --verbosity=error --no-print-statistics --s3-endpoint-url="$AWS_ENDPOINT_URL" "${@:2}"; }
to=boto3+s3://duplicity/backup
mkdir -p tree/sub
for i in {1..20}; do echo "$i" > "tree/f $i"; done
head -c 20000000 /dev/urandom > tree/sub/large

run full tree $to
echo more > "tree/f 1"
run incremental tree $to
run verify --compare-data $to tree
run restore $to back
diff -r tree back
run full tree $to
run remove-all-but-n-full 1 --force $to
run verify --compare-data $to tree
