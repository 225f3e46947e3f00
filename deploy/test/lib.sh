# What the parts of ../test.sh share. Each runs in its own network namespace, and gets a root directory as its first argument.
. "${BASH_SOURCE[0]%/*}/checks.sh"

ip link set lo up
root=$1 user=weed environment=() shared=() scratch=$(mktemp -d)
mkdir "$scratch"/{logs,blobs,files}
declare -A pids

finish() {
	local status=$?
	for name in "${!pids[@]}"; do
		kill -KILL "${pids[$name]}" 2>/dev/null || true
		wait "${pids[$name]}" 2>/dev/null || (($? != 128 + 31)) || echo "$name made a system call that the unit does not allow" >&2
	done
	wait 2>/dev/null
	for point in "${shared[@]}"; do umount -Rl "$point"; done
	((status == 0)) || tail -n 12 "$scratch"/logs/* >&2 || true
	rm -rf "$scratch"
}
trap finish EXIT

# enter COMMAND... becomes the command: in $root, as $user, with $environment.
enter() { exec env -i PATH=/usr/bin:/usr/sbin "${environment[@]}" chroot --userspec="$user:$user" "$root" "$@"; }
run() { (enter "$@"); }

# start NAME COMMAND...
start() {
	enter "${@:2}" &>>"$scratch/logs/$1" &
	pids[$1]=$!
}

stop() {
	local pid=${pids[$1]}
	unset "pids[$1]"
	kill "$pid"
	wait "$pid" || fail "$1 did not end in order: exit code $?"
}

crash() {
	kill -KILL "${pids[$1]}"
	wait "${pids[$1]}" 2>/dev/null || true
	unset "pids[$1]"
}

# start_unit ROLE [NAME] starts the command of weed@ROLE, with the flags of its file and under its system call filter.
start_unit() {
	local name=${2:-$1} command WEED_FLAGS
	. "$root/etc/weed/$1.conf"
	command=$(sed -n "s/%i/$1/; s/^ExecStart=//p" "$root/usr/lib/systemd/system/weed@.service")
	# shellcheck disable=SC2086 # systemd splits it at spaces as well
	env -i PATH=/usr/bin:/usr/sbin "${environment[@]}" unshare --mount-proc="$root/proc" --propagation=slave \
		/usr/bin/python3 "${0%/*}/sandbox.py" "$root" ${command/\$WEED_FLAGS/$WEED_FLAGS} &>>"$scratch/logs/$name" &
	pids[$name]=$!
}

# health NAME COMMAND... runs the command as in the container of a server: /proc shows that process and no other.
health() {
	mkdir -p "$root/proc/1"
	# shellcheck disable=SC2016 # for the inner shell
	unshare --mount sh -c 'mount --bind "$1" "$2" && shift 2 && exec "$@"' sh "/proc/${pids[$1]}" "$root/proc/1" \
		env -i PATH=/usr/bin:/usr/sbin "${environment[@]}" chroot --userspec="$user:$user" "$root" "${@:2}"
}

master=127.0.0.1:9333 filer=127.0.0.1:8888

# store NAME stores a blob, and a file of two chunks.
store() {
	echo "blob $1" >"$scratch/blob"
	await http -F "file=@$scratch/blob" "$master/submit"
	mv "$scratch/blob" "$scratch/blobs/$(jq -r .fid <<<"$said")"
	head -c 5000000 /dev/urandom >"$scratch/files/$1"
	await http -T "$scratch/files/$1" "$filer/kept/$1"
}

# all_is_there reads what was stored so far.
all_is_there() {
	local file
	for file in "$scratch"/blobs/*; do await serves "$master/${file##*/}" "$file"; done
	for file in "$scratch"/files/*; do await serves "$filer/kept/${file##*/}" "$file"; done
}

# first_key DIRECTORY prints the key that a gateway has left there.
first_key() { (. "$1/s3.first-key" && echo "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY"); }

# only_first_key DIRECTORY... prints the key if exactly one of the directories has one.
only_first_key() {
	local found
	mapfile -t found < <(find "$@" -maxdepth 1 -name s3.first-key -printf '%h\n')
	((${#found[@]} == 1)) || fail "want one first key, and found ${#found[@]}: ${found[*]}"
	first_key "${found[0]}"
}
