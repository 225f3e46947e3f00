# The checks that all scripts here use.
set -euo pipefail

login=() patience=60 pause=0.1

fail() {
	echo "FAILED: $*" >&2
	exit 1
}

# await COMMAND... repeats it until it succeeds, for $patience seconds at most, and leaves its output in $said.
await() {
	local deadline=$((SECONDS + patience))
	until said=$("$@" 2>&1); do
		((SECONDS < deadline)) || fail "$*: $said"
		sleep "$pause"
	done
}

http() { curl -fsSL --noproxy '*' --max-time 20 "${login[@]}" "$@"; }

# says TEXT COMMAND... succeeds if the command prints the text, however it ends.
says() {
	local output
	output=$("${@:2}" 2>&1) || true
	echo "$output"
	[[ $output == *"$1"* ]]
}

# expect TEXT COMMAND... is like says, but ends the script, and does not try twice.
expect() { said=$(says "$@") || fail "${*:2}: want \"$1\", got: $said"; }

# refuses TEXT COMMAND... expects the command to fail with this text.
refuses() { ! said=$(timeout "$patience" "${@:2}" 2>&1) && [[ $said == *"$1"* ]] || fail "${*:2}: want the failure \"$1\", got: $said"; }

# serves URL FILE
serves() { http "$1" | cmp - "$2"; }

# s3 ACCESS_KEY:SECRET_KEY ARGUMENT... sends a signed request.
s3() { http --aws-sigv4 aws:amz:us-east-1:s3 -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' -u "$@"; }

# serves_object KEY URL FILE
serves_object() { s3 "$1" "$2" | cmp - "$3"; }

# try_s3 KEY HOST makes a bucket, and stores and reads an object.
try_s3() {
	await s3 "$1" -X PUT "$2:8333/photos"
	await s3 "$1" -X PUT -d 'an object' "$2:8333/photos/a"
	await says 'an object' s3 "$1" "$2:8333/photos/a"
}
