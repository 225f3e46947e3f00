# The Docker engine of run.sh, and what its scripts share.
export DOCKER_HOST=${named_engine:-unix://$rig/docker.sock} DOCKER_CONFIG=$rig/client COMPOSE_PROGRESS=quiet PATH=/usr/sbin:/usr/bin:$PATH

start_engine() {
	mkdir -p client/cli-plugins
	ln -s "$(find "$tools/compose" -type f -name docker-compose -print -quit)" client/cli-plugins/
	if [[ -z $named_engine ]]; then
		echo '{}' >daemon.json
		dockerd -H "$DOCKER_HOST" --config-file=daemon.json --data-root="$rig/docker" --pidfile="$rig/docker.pid" --dns=127.0.0.1 &>dockerd.log &
		(await docker version) || fail "the engine has not started: $(tail -n 3 dockerd.log)"
	fi
	local found
	found=$(docker ps -aq && docker volume ls -q && docker network ls -qf type=custom)
	[[ -z $found ]] || fail "$DOCKER_HOST has containers, volumes or networks, and the tests would delete them"
	for file in "$plain_file" "$compat_file"; do docker load -qi "$file" >/dev/null; done
}

show_logs() {
	for name in $(docker ps -a --format '{{.Names}}'); do
		docker ps -af "name=^$name$" --format '-- {{.Names}}: {{.Status}}'
		docker logs --tail=12 "$name"
	done
}

clear_engine() {
	docker ps -aq | xargs -r docker rm -f
	docker volume ls -q | xargs -r docker volume rm
	docker network prune -f
} >/dev/null

# stand_in minio|mc creates the image weed-test/minio or weed-test/mc, from busybox and the real program. It stays in this engine.
stand_in() {
	local root program=$cache/stores/bin/$1
	root=$(mktemp -d -p "$rig")
	mkdir -p "$root"/{usr/bin,tmp,root,etc}
	ln -s usr/bin "$root/bin"
	ln -s lib "$root/lib64"
	cp "$tools/debian/bin/busybox" "$program" "$root/usr/bin/"
	chroot "$root" /usr/bin/busybox --install -s /usr/bin
	for library in $(ldd /usr/bin/true "$program" 2>/dev/null | grep -oP '\s\K/\S+(?= \(0x)'); do install -D "$library" "$root/lib/${library##*/}"; done
	tar -C "$root" -c . | docker import -c "ENTRYPOINT [\"$1\"]" -c 'ENV HOME=/root PATH=/usr/bin MINIO_UPDATE=off MINIO_CALLHOME_ENABLE=off' \
		- "weed-test/$1" >/dev/null
}

# block PAGE HEADING [NUMBER] prints a block of code from a section of the manual, with the names of our images.
block() {
	awk -v heading="$2" -v wanted="${3:-1}" '/^```/ { inside = !inside; number += inside; next }
		!inside && sub(/^#+ /, "") { section = $0; number = 0 }
		inside && section == heading && number == wanted' "$source/docs/$1" | sed "s/weed:VERSION/$plain/; /^docker load/d" | grep ''
}

# follow PAGE HEADING [NUMBER] runs such a block at once, and leaves its output in $said.
follow() {
	local commands
	commands=$(block "$@")
	said=$(timeout "$patience" bash -ec "$commands" 2>&1) || fail "$1, $2: $said"
}

state() { docker inspect -f "{{.State.$2}}" "$1"; }
is_healthy() { [[ $(state "$1" Health.Status) == healthy ]]; }
address() { docker inspect -f '{{range .NetworkSettings.Networks}}{{println .IPAddress}}{{end}}' "$1" | sed -n 1p; }

stop_in_order() {
	docker stop -t 90 "$@" >/dev/null
	for name; do [[ $(state "$name" ExitCode) == 0 ]] || fail "$name did not end in order: exit code $(state "$name" ExitCode)"; done
}

# handed_key CONTAINER DIRECTORY prints the first key, in the way that the login page names for a file.
handed_key() { docker cp "$1:$2/s3.first-key" - | tar -xO | sed -n 's/^AWS_[A-Z_]*=//p' | paste -sd:; }

# has_no_warnings CONTAINER is for a first start. A machine that is too busy to start a store in 10 seconds may warn.
has_no_warnings() {
	local log began ready
	await says 'weed is ready' docker logs -t "$1"
	log=$said
	began=$(date +%s -d "${log%% *}") ready=$(date +%s -d "$(grep -m1 'weed is ready' <<<"$log" | cut -d' ' -f1)")
	((ready - began >= 10)) || ! grep -E '^\S+ [WE][0-9]{4} ' <<<"$log" || fail "the first start of $1 warns"
}
