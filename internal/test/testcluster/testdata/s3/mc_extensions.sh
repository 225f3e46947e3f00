#!/bin/bash
# mc's commands that rely on extensions of MinIO.
set -euo pipefail
export MC_HOST_s=http://$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY@${AWS_ENDPOINT_URL#http://}
want() { [[ $2 == "$1" ]] || { echo "want \"$1\", got \"$2\"" && exit 1; }; }

mc mb s/bucket >/dev/null
echo text >file
mc cp -q --tags 'kind=a b&c=d' --attr color=blue file s/bucket/dir/marked >/dev/null
mc cp -q file s/bucket/dir/plain >/dev/null
want s/bucket/dir/marked "$(mc find s/bucket --tags 'kind=a b')"
want s/bucket/dir/marked "$(mc find s/bucket --metadata 'X-Amz-Meta-Color=blue')"

if mc rm --force --purge s/bucket/dir 2>error; then want "a refusal" "Removed"; fi
grep -q -- --versions error
want 2 "$(mc find s/bucket | wc -l)"
mc rm --force --purge s/bucket/dir/plain >/dev/null
want s/bucket/dir/marked "$(mc find s/bucket)"
mc rb --force s/bucket >/dev/null
