#!/usr/bin/env bash
# What "make demo" does after the build: demo.sh WEED DATA [FLAG...]
# Runs a store in the foreground. As soon as it takes files, stores one, reads it back and says what to try next.
set -euo pipefail
weed=$1 data=$2
shift 2

# The flags say where the master will be, as -name=value or -name value.
host=localhost port=9333 previous=
for word in "$@"; do
	for flag in "$word" "$previous=$word"; do
		case $flag in
		-ip=* | --ip=*) host=${flag#*=} ;;
		-master.port=* | --master.port=*) port=${flag#*=} ;;
		esac
	done
	previous=${word%%=*}
	[[ $previous == "$word" ]] || previous=
done
master=$host:$port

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
	cat <<-END

		The store runs. It has taken hello.txt as $fid and given it back: $back

		Try in another terminal:
		  read it              curl http://$url
		  store another file   curl -F file=@README.md http://$master/submit
		  find a file by fid   curl -L http://$master/$fid
		  delete it            curl -X DELETE http://$url

		The console for a browser is at http://$master/ui/

		The data are in $data, and a later start finds them. Ctrl-C stops the store.

	END
}

# Where something listens already, the store says so and ends: nothing is to be stored there. A proxy is not asked.
if ! no_proxy='*' curl -s -m 10 -o /dev/null "http://$master/"; then
	(no_proxy='*' try &)
fi
exec "$weed" server -dir="$data" "$@"
