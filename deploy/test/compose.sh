# Runs the commands of ../compose.yaml, each in its own copy of the image's file system. As in Docker, a service gets a new
# address at each start, and its name is known only while it runs.
# Usage: compose.sh ROOT CONFIG
. "${0%/*}/lib.sh"

image=$root user=$(jq -r .config.User "$2") entrypoint=$(jq -r '.config.Entrypoint[]' "$2")
compose=$(yaml_to_json <"${0%/*}/../compose.yaml")
ask() { jq -er "$@" <<<"$compose"; }
ask '[.services[].volumes[]] | sort == unique' >/dev/null || fail "services share a volume"
# The earlier file, with seven services, had the name weed, and its .env has WEED_SECRET.
ask '.name != "weed" and all(.services[]; .environment.WEED_SECRET | startswith("${WEED_CLUSTER_SECRET:?"))' >/dev/null ||
	fail "the file would start empty in place of the earlier one"
secret=$(run "$entrypoint" secret) starts=0
declare -A addresses
install -m 644 /dev/null "$scratch/hosts"

publish_names() { for name in "${!addresses[@]}"; do echo "${addresses[$name]} $name"; done >"$scratch/hosts"; }

# up SERVICE makes a new container, which keeps nothing of the last one but its volume.
up() {
	local mounted
	mounted=$(ask ".services.$1.volumes[0] | split(\":\")[1]")
	root=$scratch/$1
	cp -a "$image" "$root.new"
	[[ ! -d $root ]] || mv -T "$root$mounted" "$root.new$mounted"
	rm -rf "$root"
	mv "$root.new" "$root"
	ln "$scratch/hosts" "$root/etc/hosts"
	addresses[$1]=192.0.2.$((++starts))
	ip address add "${addresses[$1]}/32" dev lo
	publish_names
	mapfile -t environment < <(ask --arg secret "$secret" \
		".services.$1.environment"' | to_entries[] | "\(.key)=\(.value | sub("[$][{]WEED_CLUSTER_SECRET.*[}]"; $secret) | sub("[$][{].*:-(?<usual>.*)[}]"; .usual))"')
	# shellcheck disable=SC2046 # Docker splits it at spaces as well
	start "$1" "$entrypoint" $(ask ".services.$1.command")
}

# down stop|crash SERVICE
down() {
	"$1" "$2"
	unset "addresses[$2]"
	publish_names
}

# put NAME SERVICE stores a large and a small file, and both as objects. Clients outside reach no volume server, so there are no plain blobs.
put() {
	head -c 5000000 /dev/urandom >"$scratch/files/$1-large"
	head -c 100 /dev/urandom >"$scratch/files/$1-small"
	for file in "$scratch/files/$1"-*; do
		await http -T "$file" "${addresses[$2]}:8888/kept/${file##*/}"
		await s3 "$key" -T "$file" "${addresses[$2]}:8333/photos/${file##*/}"
	done
}

# all_serve reads all that was stored, through each service that runs.
all_serve() {
	for at in "${addresses[@]}"; do
		for file in "$scratch"/files/*; do
			await serves "$at:8888/kept/${file##*/}" "$file"
			await serves_object "$key" "$at:8333/photos/${file##*/}" "$file"
		done
	done
}

all_are_healthy() {
	for service in $services; do
		mapfile -t check < <(ask ".services.$service.healthcheck.test" | health_command)
		root=$scratch/$service await health "$service" "${check[@]}"
		[[ $said == *" at $service:"* ]] || fail "the health check of $service has checked something else: $said"
	done
}

# has_all_copies asks the leader's metrics, because the console is silent about a missing copy for its first seconds.
has_all_copies() {
	for at in "${addresses[@]}"; do
		http "$at:9333/metrics" | awk 'sub(/^weed_master_/, "") { sub(/[{].*/, "", $1); sum[$1] += $2 }
			END { exit !(sum["volumes"] > 0 && sum["volume_copies"] == 2 * sum["volumes"] && sum["troubled_volumes"] == 0) }' && return
	done
	echo "a volume lacks a copy"
	return 1
}

repair() { root=$scratch/weed3 run weed shell -master=weed3:9333 -c volume.replicate && has_all_copies; }

services=$(ask '.services | keys[]')
for service in $services; do up "$service"; done
all_are_healthy
for published in $(ask '.services | to_entries[] | "\(.key):\(.value.ports[])"'); do
	[[ $published == *:127.0.0.1:* ]] || fail "$published is not published on loopback"
	at=${addresses[${published%%:*}]}:${published##*:}
	await http "$at/readyz"
	await says 'error: 401' http "$at/metrics"
done
await only_first_key "$scratch"/weed?/data
key=$said root=$scratch/weed1
await says "${key#*:}" run weed shell -master=weed1:9333 -c 's3.key.list -secrets'
try_s3 "$key" "${addresses[weed1]}"
login=(-u "$key")
put first weed1
all_serve

echo "a service dies"
down crash weed1
put second weed2
all_serve
await says 'weed1:8080 is down' http "${addresses[weed2]}:9333/ui/"
up weed1
await has_all_copies
await says 'Everything is all right' http "${addresses[weed1]}:9333/ui/"

echo "a service loses its volume"
down crash weed2
rm -r "$scratch/weed2"
up weed2
put third weed2
all_serve
await repair
await says 'Everything is all right' http "${addresses[weed2]}:9333/ui/"

echo "all containers are created again"
for service in $services; do down stop "$service"; done
for service in $services; do up "$service"; done
all_are_healthy
put fourth weed3
all_serve
for at in "${addresses[@]}"; do await says 'Everything is all right' http "$at:9333/ui/"; done
