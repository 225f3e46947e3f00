# Installs /weed.deb of a bare Debian, and does what docs/reference/install.md and docs/reference/console.md tell a newcomer.
# Usage: deb.sh ROOT
. "${0%/*}/lib.sh"

chroot "$root" dpkg -i /weed.deb
for conf in "$root"/etc/weed/*.conf; do # each names flags that its server has
	role=$(basename "$conf" .conf)
	for flag in $(sed -n 's/^#\{0,1\}WEED_FLAGS="\(.*\)"$/\1/p' "$conf"); do
		grep -q -- "^  ${flag%%=*}\b" <(run weed "$role" -h) || fail "$conf: weed $role has no ${flag%%=*}"
	done
done

start_unit server
store first
all_is_there
await first_key "$root/var/lib/weed"
try_s3 "$said" 127.0.0.1

echo "two more volume servers, by the commands that the console shows; one dies and comes back"
for port in 8081 8082; do
	command=$(http "$master/ui/servers" | grep -o '^weed volume [^<]*')
	start $port sh -c "cd /tmp && exec $command"
	await says "127.0.0.1:$port" http "$master/ui/servers"
done
run weed shell -c 'fs.configure -prefix=/ -replication=001'
await http -T "$scratch/files/first" "$filer/kept/first"
await says '"Replication":"001"' http "$filer/kept/first?metadata=true"
await http "$master/vol/grow?count=1&replication=002" # so that 8082 surely has a copy
crash 8082
await serves "$filer/kept/first" "$scratch/files/first"
await says '127.0.0.1:8082 is down' http "$master/ui/"
start 8082 sh -c "cd /tmp && exec $command"
# One warning stays, and rightly so: a single server keeps its names once.
only_names_are_kept_once() {
	local page
	page=$(http "$master/ui/") && [[ $page == *'metadata of files and objects has only one'* && ! $page =~ 'is down'|'The leader reports'|'A copy of'|'degraded'|'lack a copy' ]]
}
await only_names_are_kept_once
for name in "${!pids[@]}"; do stop "$name"; done

chroot "$root" dpkg --purge weed
[[ -n $(find "$root/var/lib/weed" -name '*.dat') ]] || fail "a purge has deleted blobs"
[[ ! -e $root/etc/weed ]] || fail "a purge has left /etc/weed"

echo "the units of the parts"
rm -r "$root/var/lib/weed" "$scratch"/{blobs,files}/*
chroot "$root" dpkg -i /weed.deb
for role in master volume filer; do start_unit $role; done
store second
all_is_there
stop filer # the gateway has the same directory
start_unit s3
await http 127.0.0.1:8333/readyz
for role in s3 volume master; do stop $role; done
