#!/usr/bin/env bash
# Installs public clients of the SeaweedFS HTTP API, and of the tus protocol, into a scratch directory and runs them
# against a store of one process, with and without -seaweedAnswers, and against a follower of three masters. Needs go,
# python3 with venv, node with npm, java with mvn, curl, and their package registries.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
scratch=$(mktemp -d)
servers=()
finish() {
	for server in "${servers[@]}"; do kill "$server" || true; done
	for server in "${servers[@]}"; do wait "$server" || true; done
	rm -rf "$scratch"
}
trap finish EXIT

(cd "$here" && go build -o "$scratch/weed" weed/cmd/weed)
python3 -m venv "$scratch/venv"
"$scratch/venv/bin/pip" install -q --disable-pip-version-check \
	pyseaweed==2.0.0 python-weed==0.8.0 aioseaweedfs==0.3.1 weedforge==0.1.1 seaweedfs-py==1.0.0 tuspy==1.1.0
npm install --prefix "$scratch" --ignore-scripts --no-audit --no-fund --loglevel=error \
	node-seaweedfs@1.4.0 @trubavuong/seaweedfs@3.0.0 seaweedfs@1.0.0 tus-js-client@4.3.1
mvn -q -B org.apache.maven.plugins:maven-dependency-plugin:2.8:copy \
	-Dartifact=io.tus.java.client:tus-java-client:0.5.0 -DoutputDirectory="$scratch/java"

read -ra ports < <(python3 -c '
import socket
ports = [socket.create_server(("127.0.0.1", 0)) for _ in range(11)]
print(*(p.getsockname()[1] for p in ports))')

start() { # NAME FLAG...
	local name=$1
	shift
	(cd "$scratch" && exec ./weed "$@" 2>"$name.log") &
	servers+=("$!")
}

ready() { # URL
	curl -fs --retry 60 --retry-delay 1 --retry-all-errors "$1" >"$scratch/ready"
}

failed=0
try() { # MASTER
	ready "http://$1/dir/assign"
	"$scratch/venv/bin/python" "$here/clients.py" "$1" || failed=1
	NODE_PATH=$scratch/node_modules node "$here/clients.js" "$1" || failed=1
}

try_filer() { # FILER [seaweed]
	ready "http://$1/readyz"
	"$scratch/venv/bin/python" "$here/filers.py" "$@" || failed=1
	NODE_PATH=$scratch/node_modules node "$here/tus.js" "$1" || failed=1
	java -cp "$scratch/java/*" "$here/Tus.java" "$1" || failed=1
}

echo "== one process"
start server server -dir=data -filer -pulseSeconds=1 -master.port="${ports[0]}" -volume.port="${ports[1]}" -filer.port="${ports[7]}"
try "127.0.0.1:${ports[0]}"
try_filer "127.0.0.1:${ports[7]}"

echo "== one process with -seaweedAnswers"
start seaweed server -dir=seaweed -filer -seaweedAnswers -pulseSeconds=1 \
	-master.port="${ports[8]}" -volume.port="${ports[9]}" -filer.port="${ports[10]}"
try "127.0.0.1:${ports[8]}"
try_filer "127.0.0.1:${ports[10]}" seaweed

echo "== a follower of three masters"
masters=127.0.0.1:${ports[2]},127.0.0.1:${ports[3]},127.0.0.1:${ports[4]}
for port in "${ports[@]:2:3}"; do
	start "master$port" master -port="$port" -mdir="m$port" -peers="$masters" -pulseSeconds=1
done
for port in "${ports[@]:5:2}"; do
	start "volume$port" volume -port="$port" -dir="v$port" -max=30 -mserver="$masters" -pulseSeconds=1
done
ready "http://127.0.0.1:${ports[2]}/dir/assign"
leader=$(curl -fs "http://127.0.0.1:${ports[2]}/cluster/status" | sed 's/.*"Leader":"\([^"]*\)".*/\1/')
for port in "${ports[@]:2:3}"; do
	if [[ 127.0.0.1:$port != "$leader" ]]; then
		try "127.0.0.1:$port"
		break
	fi
done
exit $failed
