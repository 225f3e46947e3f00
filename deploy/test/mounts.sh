# Real disks for the parts that test -disks. It follows lib.sh or engine/run.sh.

# share DIRECTORY lets later mounts below it reach other mount namespaces, as systemd does for the whole host.
share() {
	mkdir -p "$1"
	mount --bind "$1" "$1"
	mount --make-rshared "$1"
	shared+=("$1")
}

# new_disk DIRECTORY mounts an empty ext4 there.
new_disk() {
	local image
	image=$(mktemp -p "$scratch")
	mkfs.ext4 -q -m0 -b 4096 -N 4096 "$image" 2G
	mkdir -p "$1"
	mount -o loop "$image" "$1"
}

# break_disk DIRECTORY makes all further calls to the ext4 that is mounted there fail, with the ioctl EXT4_IOC_SHUTDOWN.
break_disk() {
	mountpoint -q "$1" || fail "$1 is no mount"
	/usr/bin/python3 -c 'import fcntl, os, struct, sys; fcntl.ioctl(os.open(sys.argv[1], os.O_RDONLY), 0x8004587d, struct.pack("I", 2))' "$1"
}

is_empty() { [[ -z $(ls -A "$1") ]] || fail "$1 was written to: $(ls -A "$1")"; }

# keep_object stores an object that is too large for its row, and has_object reads it. Both need $key.
keep_object() {
	head -c 600000 /dev/urandom >"$scratch/object"
	try_s3 "$key" 127.0.0.1
	await s3 "$key" -T "$scratch/object" 127.0.0.1:8333/photos/large
}
has_object() { await serves_object "$key" 127.0.0.1:8333/photos/large "$scratch/object"; }
