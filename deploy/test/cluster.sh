# Makes a cluster of three machines with the installed package, by the steps of docs/reference/install.md, under the unit's system call filter.
# Usage: cluster.sh ROOT
. "${0%/*}/lib.sh"

installed=$root machines=(10.0.0.{1,2,3})
rm -rf "${root:?}"/var/lib/weed/{*,.weed.*}
for at in "${machines[@]}"; do
	ip address add "$at/32" dev lo
	cp -al "$installed" "$scratch/$at" # no file of the package is changed in place
done

# alone MACHINE starts the lone server of a fresh installation, and leaves its key in $said. One runs at a time, since all use loopback.
alone() {
	root=$scratch/$1
	rm -rf "${root:?}"/var/lib/weed/{*,.weed.*}
	ln -f "$installed/etc/weed/server.conf" "$root/etc/weed/server.conf"
	start_unit server "$1"
	await first_key "$root/var/lib/weed"
}

# join MACHINE copies the secret of the first machine, edits the one line, and restarts.
join() {
	root=$scratch/$1
	cp "$scratch/${machines[0]}/var/lib/weed/cluster.secret" "$root/tmp/cluster.secret"
	chroot "$root" install -o weed -g weed -m 600 /tmp/cluster.secret /etc/weed/cluster.secret
	sed -i "/-peers=/{s/^#//; s/-ip=[^ ]*/-ip=$1/}" "$root/etc/weed/server.conf"
	stop "$1"
	start_unit server "$1"
}

all_are_healthy() {
	for at in "${machines[@]}"; do
		root=$scratch/$at await health "$at" weed health
		[[ $said == *"$at:9333"*"$at:8333"* ]] || fail "the health check of $at has checked something else: $said"
	done
}

# put NAME MACHINE stores an object.
put() {
	head -c 5000000 /dev/urandom >"$scratch/files/$1"
	await s3 "$key" -T "$scratch/files/$1" "$2:8333/photos/$1"
}

all_serve() {
	for at in "${!pids[@]}"; do
		await says 'an object' s3 "$key" "$at:8333/photos/a"
		for file in "$scratch"/files/*; do await serves_object "$key" "$at:8333/photos/${file##*/}" "$file"; done
	done
}

echo "three fresh installations"
former_keys=()
for at in "${machines[@]}"; do
	alone "$at"
	former_keys+=("$said")
	join "$at"
done
all_are_healthy
await only_first_key "$scratch"/10.*/var/lib/weed
key=$said
await says "${key#*:}" run weed shell -master=10.0.0.1:9333 -secretFile=/etc/weed/cluster.secret -c 's3.key.list -secrets'
try_s3 "$key" 10.0.0.1
put first 10.0.0.2
all_serve
for former in "${former_keys[@]}"; do await says 'error: 403' s3 "$former" 10.0.0.3:8333/photos/a; done

echo "a machine dies and comes back"
crash 10.0.0.1
put second 10.0.0.3
root=$scratch/10.0.0.1 start_unit server 10.0.0.1
all_serve
for at in "${machines[@]}"; do stop "$at"; done

echo "the first machine has data, which the others fetch"
rm "$scratch"/files/*
alone 10.0.0.1
key=$said
try_s3 "$key" 127.0.0.1
put alone 127.0.0.1
join 10.0.0.1
for at in 10.0.0.{2,3}; do
	alone "$at"
	join "$at"
done
all_are_healthy
put together 10.0.0.3
all_serve
for at in "${machines[@]}"; do stop "$at"; done
