#!/usr/bin/env bash
# What "make demo" does after the build: demo.sh WEED DATA [FLAG...]
# Runs a store in the foreground. As soon as it takes files, stores one, reads it back, shows the S3 key and says what to try next.
set -euo pipefail
weed=$1 data=$2
shift 2

# The server would take the user's own key for AWS or MinIO as its key, and create none to show.
unset AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY MINIO_ROOT_USER MINIO_ROOT_PASSWORD

flags=(-dir="$data" -s3 "$@")
settings=$("$weed" config server "${flags[@]}")
setting() { awk -v name="$1" '$1 == name { print $2 }' <<<"$settings"; }
host=$(setting ip)
[[ $host != 127.0.0.1 ]] || host=localhost
master=$host:$(setting master.port) s3=http://$(setting ip):$(setting s3.port)
secret=()
[[ $(setting secretFile) != '""' ]] || secret=(-secretFile="$data/cluster.secret")

# say_s3 shows a key that may do everything, and what to try with it.
say_s3() {
	[[ $(setting s3) == true ]] || return 0
	curl -s -m 10 --retry 30 --retry-delay 1 --retry-connrefused -o /dev/null "$s3/readyz" || true # it listens when it has its key
	local keys admin='"accessKey":"([^"]+)","secretKey":"([^"]+)"[^{}]*"actions":\["Admin"\][^{}]*"disabled":false'
	keys=$("$weed" shell -master="$master" ${secret[@]+"${secret[@]}"} -c 's3.key.list -secrets -json') || true
	if [[ ! $keys =~ $admin ]]; then
		printf '\nS3 is at %s. The store has no key of an administrator: "weed key create" creates one.\n' "$s3"
		return 0
	fi
	cat <<-END

		S3 is at $s3. Try in another terminal:
		  export AWS_ACCESS_KEY_ID=${BASH_REMATCH[1]} AWS_SECRET_ACCESS_KEY=${BASH_REMATCH[2]}
		  export AWS_ENDPOINT_URL=$s3
		  aws s3 mb s3://photos
		  aws s3 cp README.md s3://photos/
	END
}

try() {
	local answer='' back=''
	for ((i = 0; i < 300; i++)); do
		kill -0 $$ 2>/dev/null || return 0 # the store has ended, and has said why
		answer=$(printf 'hello weed!\n' | curl -s -m 10 -F 'file=@-;filename=hello.txt' "http://$master/submit") || true
		if [[ $answer =~ \"fid\":\"([^\"]+)\".*\"fileUrl\":\"([^\"]+)\" ]]; then
			local fid=${BASH_REMATCH[1]} url=${BASH_REMATCH[2]}
			back=$(curl -s -m 10 "http://$url") || true
			break
		fi
		sleep 0.2
	done
	if [[ $back != 'hello weed!' ]]; then
		kill -0 $$ 2>/dev/null || return 0
		echo "demo: the store does not take a file and give it back: ${answer:-no answer from http://$master}" >&2
		kill -KILL $$ # a server that is asked to stop reports success
		return 0
	fi
	local about_s3
	about_s3=$(say_s3)
	cat <<-END

		The store runs. It has stored hello.txt as the blob $fid and read it back: $back

		Try the blob API in another terminal:
		  read it              curl http://$url
		  store another file   curl -F file=@README.md http://$master/submit
		  find a file by fid   curl -L http://$master/$fid
		  delete it            curl -X DELETE http://$url
		$about_s3

		The console is at http://$master/ui/${about_s3:+ (log in with the S3 key)}

		The data is in $data, and stays there for the next start. Ctrl-C stops the store.

	END
}

# Where something listens already, the store says so and ends: nothing is to be stored there. A proxy is not asked.
if ! no_proxy='*' curl -s -m 10 -o /dev/null "http://$master/"; then
	(no_proxy='*' try &)
fi
# Without a terminal as its input the server leaves the closing lines to this script.
exec "$weed" server "${flags[@]}" </dev/null
