# Runs the plain image as the manual says.
tasks=tasks/containers.md
head -c 5000000 /dev/urandom >large

echo "without arguments"
follow reference/install.md Container
key=$(handed_key store /data) at=$(address store)
[[ $said == *"${key#*:}"* ]] || fail "the manual's commands do not show the key: $said"
has_no_warnings store
expect 'weed key list -secrets' docker logs store
expect 'weed key list -secrets' http 127.0.0.1:9333/ui/login
for path in 8888/ 9333/dir/assign 8080/1,0112345678; do expect 'error: 401' http "$at:$path"; done
expect 'error: 403' http 127.0.0.1:8333/
expect "${key#*:}" docker exec store weed shell -c 's3.key.list -secrets'
s3 "$key" -X PUT 127.0.0.1:8333/photos
s3 "$key" -T large 127.0.0.1:8333/photos/a
http -u "$key" -o /dev/null -T large "$at:8888/kept/large"
http -u "$key" "$at:8888/kept/large" | cmp - large
# The volume server advertises loopback, so a client of the blob API shares the container's network.
beside() { docker run --rm --network container:store "$compat" curl -fsSL -u "$key" "$@"; }
fid=$(beside -F file=@/etc/group 127.0.0.1:9333/submit | jq -r .fid)
expect weed:x:65532 beside "127.0.0.1:9333/$fid"
refuses 'not found' docker exec store sh
[[ $(stat -c %u "/proc/$(state store Pid)") == 65532 ]] || fail "the image has another user"
await is_healthy store
kill -STOP "$(state store Pid)"
refuses 'no response' docker exec store weed health -timeout=200ms
kill -CONT "$(state store Pid)"
stop_in_order store
docker rm store >/dev/null

echo "another user takes the store over"
refuses 'chown -R 1000:0 /data' docker run --rm --user 1000 -v weed:/data "$plain"
follow $tasks 'Run as another user' 2
await serves_object "$key" 127.0.0.1:8333/photos/a large
clear_engine

echo "another user on a new volume"
follow $tasks 'Run as another user'
await docker exec store weed status
clear_engine
refuses 'chown -R 1000:1000 /data' docker run --rm --user 1000:1000 -v weed:/data "$plain"
follow $tasks 'Run as another user' 2
await docker exec store weed status
clear_engine

echo "the guide's line, which listens on loopback"
docker run -d --name store "$plain" server -dir=/data -s3 >/dev/null
await says 'add -ip.bind=0.0.0.0 -readTokens' docker logs store
clear_engine

echo "one's own key"
follow $tasks 'Choose your own key'
await s3 "$(cut -d= -f2 weed.env | paste -sd:)" -X PUT 127.0.0.1:8333/photos
clear_engine

echo "backups, and a read-only root"
# The manual's directories are on the host.
block $tasks 'Back up' | sed "s|/mnt/backup|$scratch/backup|; s/^sudo //" | timeout "$patience" bash -e &>/dev/null
[[ $(stat -c %a cluster.secret) == 600 ]] || fail "others can read the copy of the secret"
key=$(handed_key store /data)
s3 "$key" -X PUT 127.0.0.1:8333/photos
s3 "$key" -T large 127.0.0.1:8333/photos/a
follow $tasks 'Back up' 2
serves_object "$key" 127.0.0.1:8333/photos-old/a large
docker rm -f store >/dev/null

read_only() {
	block $tasks 'Use a read-only root' | sed "s|--read-only|& -v $scratch/backup:/backup|; $1" | bash -e >/dev/null
	await docker exec store weed health
}
read_only 's|-v /tmp ||'
refuses 'set TMPDIR' docker exec store weed restore -from=/backup -bucket=photos -as=again
docker rm -f store >/dev/null
read_only ''
docker exec store weed restore -from=/backup -bucket=photos -as=again &>/dev/null
serves_object "$key" 127.0.0.1:8333/again/a large

echo "the volume is lost"
clear_engine
block $tasks 'Back up' 3 | sed "s|/mnt/backup|$scratch/backup|" | bash -e >/dev/null
await serves_object "$key" 127.0.0.1:8333/photos/a large
