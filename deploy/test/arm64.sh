# Runs the README's blob and bucket, as they stand there, with a binary for arm64 under qemu-user. It needs its own network namespace.
# Usage: arm64.sh BINARY AWS
set -euo pipefail

binary=$(realpath "$1") readme=$(realpath "${0%/*}/../../README.md") work=$(mktemp -d)
PATH=$(dirname "$2"):$PATH
server=
finish() {
	(($? == 0)) || cat "$work/log" >&2
	[[ -z $server ]] || { kill "$server" && wait "$server"; } || true
	rm -rf "$work"
}
trap finish EXIT
cd "$work"
ip link set lo up
unset "${!AWS_@}" "${!WEED_@}"
export HOME=$work WEED_RUNTIME_DIR=$work AWS_EC2_METADATA_DISABLED=true no_proxy='*'

printf '#!/usr/bin/env bash\nexec qemu-aarch64 %q "$@"\n' "$binary" >weed
chmod +x weed
./weed server -dir=data -s3 2>log &
server=$!

await() {
	local end=$((SECONDS + 120))
	until "$@" >/dev/null 2>&1; do
		kill -0 "$server" && ((SECONDS < end)) || { echo "keeps failing: $*" >&2; exit 1; }
		sleep 0.2
	done
}

# block TEXT prints the first block of commands in the README that has the text.
block() {
	awk -v text="$1" '/^```sh$/ { lines = ""; inside = 1; next }
		/^```$/ { if (inside && index(lines, text)) { printf "%s", lines; found = 1; exit }; inside = 0 }
		{ lines = lines $0 "\n" }
		END { if (!found) { print "the README has no commands with " text >"/dev/stderr"; exit 1 } }' "$readme"
}

# greets TEXT runs that block, which has to read back what it has stored.
greets() {
	local got
	got=$(block "$1" | bash -euo pipefail | tail -n1)
	[[ $got == 'hello weed!' ]] || { echo "the commands with $1 print: $got" >&2; exit 1; }
}

await grep -q 'weed is ready' log
greets /submit
commands=$(block 'weed bucket create')
eval "$commands"
await aws --endpoint-url=http://127.0.0.1:8333 s3 ls s3://photos
greets 'aws s3 presign'
echo "the README's blob and bucket work: $(./weed version)"
