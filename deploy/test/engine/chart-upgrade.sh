# Upgrades three pods from the chart and the binary of the last release, while a client uses the Service.
read -r last commit < <(tail -n 1 "$source/internal/test/releases/releases.txt")
mkdir old
HOME=$real_home git -C "$source" archive "$commit:deploy/helm" | tar -C old -x
load_binary "$last" "$cache/weed-$last/weed"
add_volumes 3
release install ./old --set replicas=3,survive=1
all_ready 0 1 2
expect "weed $last " kubectl exec weed-0 -- weed version
service=$(api api/v1/namespaces/default/services/weed | jq -r .spec.clusterIP):8333
await s3 "$app" -T "$rig/object" "$service/photos/first"
await kubectl exec weed-0 -- weed health -synced

content() { echo "$1" && cat "$rig/object"; }
# request ARGUMENT... repeats what an S3 client repeats: a broken connection, or a status from 500 on.
request() {
	for delay in 1 2 4 8 0; do
		! s3 "$app" --connect-timeout 3 "$@" 2>error || return 0
		cat error >>retries
		! grep -q 'error: 4' error || break
		sleep $delay
	done
	fail "$*: $(<error)"
}
traffic() {
	for ((n = 1; ; n++)); do
		content $n >sent
		request -T sent "$service/photos/$n"
		echo $n >>stored
		for earlier in $n $((RANDOM % n + 1)); do
			request -o received "$service/photos/$earlier"
			content $earlier | cmp - received
		done
		[[ ! -e enough ]] || return 0
		sleep 0.3 # the disks are small
	done
}
touch retries
trap 'touch enough' EXIT
traffic &
client=$!
await test -s stored
helm upgrade weed "$chart" --reuse-values >/dev/null
kubectl rollout status statefulset/weed --timeout=10m >/dev/null
all_ready 0 1 2
touch enough
wait $client
echo "$(wc -l <stored) objects were written and read during the upgrade, with $(wc -l <retries) retries"

for n in 0 1 2; do
	expect "weed ${plain#*:} " kubectl exec weed-$n -- weed version
	await kubectl exec weed-$n -- weed health -synced
done
for n in $(<stored); do
	request -o received "$service/photos/$n"
	content "$n" | cmp - received
done
check_access 0 1 2
