# Runs ../../compose.yaml. One service also has the network of a proxy, whose address the other services can't reach.
cp "$source/deploy/compose.yaml" .
# The earlier file, with seven services, had the name weed, and its .env has WEED_SECRET.
WEED_IMAGE=$plain WEED_SECRET=earlier refuses 'seven services' docker compose up -d
cat >compose.override.yaml <<END
services: {weed1: {networks: [default, a-proxy]}}
networks: {a-proxy: }
END
mkdir files
container() { echo "weed-cluster-weed$1-1"; }
# at NUMBER PORT prints where a service has published a port.
at() { echo "127.0.0.1:$(($2 + $1 - 1))"; }

# put NAME NUMBER stores a large and a small file, and both as objects.
put() {
	head -c 5000000 /dev/urandom >"files/$1-large"
	head -c 100 /dev/urandom >"files/$1-small"
	for file in "files/$1"-*; do
		await http -T "$file" "$(at "$2" 8888)/$file"
		await s3 "$key" -T "$file" "$(at "$2" 8333)/photos/$file"
	done
}

# all_serve NUMBER... reads all that was stored, through these services.
all_serve() {
	for n; do
		for file in files/*; do
			await serves "$(at "$n" 8888)/$file" "$file"
			await serves_object "$key" "$(at "$n" 8333)/photos/$file" "$file"
		done
	done
}

is_whole() {
	for n in 1 2 3; do
		await docker exec "$(container $n)" weed health -synced
		await says 'Everything is all right' http "$(at $n 9333)/ui/"
	done
}

follow reference/install.md 'A cluster of three with Compose'
key=$(for n in 1 2 3; do handed_key "$(container $n)" /data 2>/dev/null || true; done | grep .)
[[ $key != *$'\n'* && $said == *"${key#*:}"* ]] || fail "want one first key, which the manual's commands show: $key, $said"
for n in 1 2 3; do
	has_no_warnings "$(container $n)"
	! docker port "$(container $n)" | grep -v ' 127.0.0.1:' || fail "a port is not published on loopback"
	for port in 8333 8888 9333; do
		await http "$(at $n $port)/readyz"
		expect 'error: 401' http "$(at $n $port)/metrics"
	done
done
await s3 "$key" -X PUT 127.0.0.1:8333/photos
login=(-u "$key")
put first 1
all_serve 1 2 3

echo "a service dies"
docker compose kill weed1
put second 2
all_serve 2 3
await says 'weed1:8080 is down' http "$(at 2 9333)/ui/"
docker compose up -d
is_whole

echo "a service loses its volume"
docker rm -f "$(container 2)" >/dev/null
docker volume rm weed-cluster_weed2 >/dev/null
docker compose up -d
put third 2
all_serve 1 2 3
repair() { docker exec "$(container 3)" weed disk rebuild && docker exec "$(container 3)" weed health -synced; }
await repair
is_whole

echo "all containers are created again, with one network and other addresses"
stop_in_order weed-cluster-weed{1,2,3}-1
docker compose down
echo 'networks: {default: {ipam: {config: [{subnet: 192.0.2.0/24}]}}}' >compose.override.yaml
docker compose up -d --wait
put fourth 3
all_serve 1 2 3
is_whole
