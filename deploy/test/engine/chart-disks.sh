# Runs one pod with four disks, and replaces one as docs/reference/kubernetes.md says.
delay_probe() {
	kubectl patch statefulset weed --type=json \
		-p '[{"op": "add", "path": "/spec/template/spec/containers/0/readinessProbe/initialDelaySeconds", "value": '"$1"'}]' >/dev/null
}
release install "$chart" --set survive=1,persistence.disks=4

echo "the readiness probe waits for each good disk"
# The probe keeps passing once it has passed, so the kubelet must not run it first.
delay_probe 3600
kubectl delete pod weed-0 --ignore-not-found >/dev/null
await pod 0 '.spec.containers[0].readinessProbe.initialDelaySeconds'
add_volumes 5
await kubectl exec weed-0 -- weed health
mapfile -t probe < <(pod 0 '.spec.containers[0].readinessProbe.exec.command[]')
mapfile -t volume_servers < <(grep -ls '"Seat":null' /proc/[0-9]*/environ | cut -d/ -f3) # /proc has only the rig's processes
((${#volume_servers[@]} == 4)) || fail "want four volume servers, got ${#volume_servers[@]}"
kill -STOP "${volume_servers[3]}"
refuses 'is not ready' kubectl exec weed-0 -- "${probe[@]}"
kill -CONT "${volume_servers[3]}"
await kubectl exec weed-0 -- "${probe[@]}"
put 0 photos/kept
all_are_up() { (($(metrics 0 | grep -c '^weed_process_up.* 1$') == 8)); } # three masters, four volume servers and the filer
await all_are_up
await kubectl exec weed-0 -- weed health -synced

echo "a volume is replaced"
before=$(pod 0 .metadata.uid)
kubectl delete pvc disk1-weed-0 --wait=false >/dev/null
ends_in_order 0 delay_probe 0
await pod 0 ".metadata.uid != \"$before\""
all_ready 0
get 0 photos/kept
repair() { kubectl exec weed-0 -- weed disk rebuild && kubectl exec weed-0 -- weed health -synced; }
await repair
