# Runs the commands of ../compose.yaml, each in its own copy of the image's file system. As in Docker, a service gets a new
# address at each start, and its name is known only while it runs.
# Usage: compose.sh ROOT CONFIG
. "${0%/*}/lib.sh"

image=$root user=$(jq -r .config.User "$2") entrypoint=$(jq -r '.config.Entrypoint[]' "$2")
compose=$(yaml_to_json <"${0%/*}/../compose.yaml")
ask() { jq -er "$@" <<<"$compose"; }
ask '[.services[].volumes[]] | sort == unique' >/dev/null || fail "services share a volume"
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
		".services.$1.environment"' | to_entries[] | "\(.key)=\(.value | sub("[$][{]WEED_SECRET.*[}]"; $secret))"')
	# shellcheck disable=SC2046 # Docker splits it at spaces as well
	start "$1" "$entrypoint" $(ask ".services.$1.command")
}

# down stop|crash SERVICE
down() {
	"$1" "$2"
	unset "addresses[$2]"
	publish_names
}

# put NAME stores a file, and reads all that were stored. Clients outside reach no volume server, so there are no plain blobs.
put() {
	head -c 5000000 /dev/urandom >"$scratch/files/$1"
	await http -T "$scratch/files/$1" "${addresses[filer]}:8888/$1"
	for file in "$scratch"/files/*; do await serves "${addresses[filer]}:8888/${file##*/}" "$file"; done
}

services=$(ask '.services | keys[]')
for service in $services; do up "$service"; done
for service in $services; do
	mapfile -t check < <(ask ".services.$service.healthcheck.test" | health_command)
	root=$scratch/$service await health "$service" "${check[@]}"
	[[ $said == *" at $service:"* ]] || fail "the health check of $service has checked something else: $said"
done
for published in $(ask '.services | to_entries[] | "\(.key):\(.value.ports[]?)"'); do
	at=${addresses[${published%%:*}]}:${published##*:}
	await http "$at/readyz"
	await says 'error: 401' http "$at/metrics"
done
await first_key "$scratch/filer/data"
key=$said root=$scratch/filer
await says "${key#*:}" run weed shell -master=master1:9333 -c 's3.key.list -secrets'
try_s3 "$key" "${addresses[filer]}"
login=(-u "$key")
put first

echo "a master and a volume server die"
down crash master1
down crash volume1
put second
await says 'volume1:8080 is down' http "${addresses[master2]}:9333/ui/"

echo "all containers are made anew"
for service in "${!pids[@]}"; do down stop "$service"; done
for service in $services; do up "$service"; done
put third
await says 'an object' s3 "$key" "${addresses[filer]}:8333/photos/a"
await says 'the names of files and objects have only one' http "${addresses[master1]}:9333/ui/"
