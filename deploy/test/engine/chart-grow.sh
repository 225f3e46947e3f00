# Changes the number of pods as docs/reference/kubernetes.md says.
echo "one pod"
add_volumes 3
release install "$chart"
all_ready 0
check_access 0
expect 'No website' curl -sS --max-time 20 -H 'Host: photos.sites.example.com' "$(at 0 website)/"
# A restore needs temporary files, and the root is read-only.
await kubectl exec weed-0 -- weed backup -all -to=/tmp/backup
await kubectl exec weed-0 -- weed restore -from=/tmp/backup -bucket=photos -as=restored

echo "three pods keep its secrets and its data"
ends_in_order 0 kubectl delete statefulset weed --cascade=foreground
release upgrade "$chart" --set replicas=3
all_ready 0 1 2
get 2 photos/public
clear_engine

echo "one of three new pods is alive, and not ready"
add_volumes 1
release install "$chart" --set replicas=3,survive=1
started() { api api/v1/namespaces/default/pods | jq -er '.items[] | select(.status.containerStatuses[0].started).metadata.name[5:]'; }
await started
alone=$said
http -o /dev/null "$(at "$alone" master)$(pod "$alone" '.spec.containers[0].livenessProbe.httpGet.path')"
await says 'Readiness probe failed' kubectl get events --field-selector "involvedObject.uid=$(pod "$alone" .metadata.uid)"
! is_ready "$alone" >/dev/null || fail "a pod without its peers is ready"
add_volumes 3
all_ready 0 1 2
check_access 0 1 2

echo "a fourth pod joins, and the first is replaced"
release upgrade "$chart" --set replicas=4,survive=1
all_ready 3
kubectl cordon node >/dev/null
trap 'kubectl uncordon node >/dev/null' EXIT
ends_in_order 0 kubectl delete pod weed-0
get 3 photos/public
put 2 photos/later
all_ready 1 2 3
kubectl uncordon node >/dev/null
all_ready 0
get 0 photos/later
