# What the steps of test.sh share. It runs in the guest, as root.
set -euo pipefail

fail() {
	echo "FAILED: $*" >&2
	journalctl -u weed@server -n 40 --no-pager -o cat >&2
	exit 1
}

# says PATTERN COMMAND... wants the pattern in the output of a command, whatever its exit code is.
says() {
	said=$("${@:2}" 2>&1) || true
	grep -qE -- "$1" <<<"$said"
}
want() { says "$@" || fail "\"${*:2}\" does not say \"$1\", but: $said"; }

# await COMMAND... repeats a command for five minutes of the guest's clock, which stands nearly still while the host is busy.
await() {
	local end=$((SECONDS + 300))
	until "$@" >/tmp/awaited 2>&1; do
		((SECONDS < end)) || fail "\"$*\" does not succeed: $(cat /tmp/awaited) ${said:-}"
		sleep 3
	done
}

# new_key creates a bucket, and keeps a key for s3. Its arguments are the command that runs weed.
new_key() {
	await "$@" bucket create photos
	"$@" key create app -bucket=photos >/etc/app.key
}

s3() { # KEY [CURL_ARGUMENT...]
	. /etc/app.key
	curl -fsS --aws-sigv4 aws:amz:us-east-1:s3 -u "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY" -H x-amz-content-sha256:UNSIGNED-PAYLOAD \
		"${@:2}" "http://127.0.0.1:${s3_port:-8333}/photos/$1"
}

# The object is too large for the metadata, so it is stored in volumes.
content=/usr/bin/bash
store() { await s3 "$1" -T $content; }
is_intact() { s3 "$1" | cmp - $content; }

last_start() { journalctl -o cat "_SYSTEMD_INVOCATION_ID=$(systemctl show -P InvocationID weed@server)" "$@"; }
