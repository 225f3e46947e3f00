# The Kubernetes of run.sh, and what its scripts share. It has one node with a kubelet, containerd and kube-proxy, which must be on the PATH
# with etcd and Helm. Volumes are ext4 on loop devices. The cluster's DNS is a model: dnsmasq, fed from the API every two seconds.
export KUBECONFIG=$rig/kubeconfig CONTAINERD_ADDRESS=$rig/containerd.sock CONTAINERD_NAMESPACE=k8s.io
chart=$source/deploy/helm patience=300 token=$(openssl rand -hex 16)

serve() { "$@" &>"$rig/$1.log" & }
api() { http --cacert "$rig/certs/apiserver.crt" -H "Authorization: Bearer $token" "https://127.0.0.1:6443/$1"; }

# publish_names PID_OF_DNSMASQ
publish_names() {
	while sleep 2; do
		api apis/discovery.k8s.io/v1/endpointslices | jq -r '.items[] | .metadata as $m | .endpoints[]? | select(.hostname and .conditions.ready) |
			"\(.addresses[0]) \(.hostname).\($m.labels["kubernetes.io/service-name"]).\($m.namespace).svc.cluster.local"' >hosts.new || continue
		cmp -s hosts{.new,} || { mv hosts{.new,} && kill -HUP "$1"; }
	done
}

# load_binary TAG FILE gives the node the plain image with another program.
load_binary() {
	HOME=$real_home go -C "$source/deploy/image" run -buildvcs=false . -license="$source/LICENSE" -notices=/dev/null -binary="$2" -arch="$arch" -version="$1" -out="$rig/image.tar"
	ctr images import "$rig/image.tar" >/dev/null
}

write_settings() {
	echo "$token,admin,admin,system:masters" >tokens
	openssl genrsa -out accounts.key 2048 2>/dev/null
	mkdir cni
	cat >cni/pods.conflist <<-END
		{"cniVersion": "0.4.0", "name": "pods", "plugins": [{"type": "bridge", "bridge": "pods", "isGateway": true, "hairpinMode": true,
		 "ipam": {"type": "host-local", "subnet": "10.244.0.0/24", "routes": [{"dst": "10.96.0.0/16"}]}}]}
	END
	cat >containerd.toml <<-END
		version = 2
		root = "$rig/containerd"
		grpc.address = "$CONTAINERD_ADDRESS"
		[plugins."io.containerd.grpc.v1.cri"]
		sandbox_image = "docker.io/library/weed:pause"
		restrict_oom_score_adj = true
		disable_apparmor = true
		cni = {bin_dir = "/usr/lib/cni", conf_dir = "$rig/cni"}
	END
	cat >kubelet.yaml <<-END
		---
		{apiVersion: kubelet.config.k8s.io/v1beta1, kind: KubeletConfiguration, containerRuntimeEndpoint: "unix://$CONTAINERD_ADDRESS",
		 cgroupDriver: cgroupfs, authentication: {anonymous: {enabled: true}, webhook: {enabled: false}}, authorization: {mode: AlwaysAllow},
		 clusterDNS: [10.244.0.1], clusterDomain: cluster.local, failSwapOn: false, oomScoreAdj: $(</proc/self/oom_score_adj),
		 imageGCHighThresholdPercent: 100, evictionHard: {memory.available: 1Mi}, volumePluginDir: "$rig/plugins"}
	END
	(umask 077 && cat >kubeconfig) <<-END
		{"apiVersion": "v1", "kind": "Config", "current-context": "c", "contexts": [{"name": "c", "context": {"cluster": "c", "user": "c"}}],
		 "users": [{"name": "c", "user": {"token": "$token"}}],
		 "clusters": [{"name": "c", "cluster": {"server": "https://127.0.0.1:6443", "certificate-authority": "$rig/certs/apiserver.crt"}}]}
	END
	# The kubelet would change these settings of the whole machine. It sees private files in their place.
	for setting in vm/overcommit_memory=1 kernel/panic=10 kernel/panic_on_oops=1; do
		echo "${setting#*=}" >"${setting#*/}"
		mount --bind "${setting#*/}" "/proc/sys/${setting%=*}"
	done
}

start_engine() {
	write_settings
	ip link add pods address 02:00:00:00:00:01 up type bridge
	ip address add 10.244.0.1/24 dev pods
	ip route add 10.96.0.0/16 dev pods
	serve containerd -c containerd.toml
	serve etcd --data-dir=etcd --unsafe-no-fsync --{listen,advertise}-client-urls=http://127.0.0.1:2379 --listen-peer-urls=http://127.0.0.1:2380
	serve kube-apiserver --etcd-servers=http://127.0.0.1:2379 --{bind,advertise}-address=127.0.0.1 --endpoint-reconciler-type=none --cert-dir=certs \
		--token-auth-file=tokens --authorization-mode=RBAC --service-cluster-ip-range=10.96.0.0/16 --service-account-issuer=test \
		--service-account-{,signing-}key-file=accounts.key
	echo 'int pause(void); int main(void) { for (;;) pause(); }' | gcc -static -xc -o pause -
	await ctr version
	load_binary pause "$rig/pause"
	ctr images import "$plain_file" >/dev/null
	await api readyz
	local controller=(--kubeconfig=kubeconfig --secure-port=0 --leader-elect=false)
	serve kube-controller-manager "${controller[@]}" --flex-volume-plugin-dir="$rig/plugins" --node-monitor-grace-period=10m --pvclaimbinder-sync-period=2s
	serve kube-scheduler "${controller[@]}"
	serve kubelet --kubeconfig=kubeconfig --config=kubelet.yaml --node-ip=10.244.0.1
	serve kube-proxy --kubeconfig=kubeconfig --conntrack-max-per-core=0 --conntrack-tcp-timeout-{established,close-wait}=0 \
		--oom-score-adj="$(</proc/self/oom_score_adj)"
	dnsmasq --version >/dev/null # a missing library would otherwise show as a cluster that never forms
	touch hosts
	serve dnsmasq -d -C /dev/null --no-resolv --no-hosts --addn-hosts="$rig/hosts" --local=/#/
	serve publish_names $!
	kubectl create -f "$here/../servicemonitor.json" >/dev/null
	(await kubectl wait --for=condition=Ready node/node) || fail "the node has not started: $(tail -n 3 kubelet.log)"
	head -c 300000 /dev/urandom >object # too large to be stored with its name
}

show_logs() {
	kubectl get pods,pvc
	kubectl get events --sort-by=.lastTimestamp | tail -n 12
	kubectl logs -l app.kubernetes.io/name=weed --prefix --tail=15
}

clear_engine() {
	helm uninstall weed --ignore-not-found
	kubectl delete pods,secrets,pvc,pv --all --grace-period=1
} &>/dev/null

# add_volumes COUNT offers new disks to the claims.
add_volumes() {
	local name
	for _ in $(seq "$1"); do
		name=disk-$SRANDOM
		new_disk "/srv/$name"
		cat <<-END
			{"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": "$name"}, "spec": {"capacity": {"storage": "10Gi"},
			 "accessModes": ["ReadWriteOnce"], "local": {"path": "/srv/$name"},
			 "nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "Exists"}]}]}}}}
		END
	done | kubectl create -f - >/dev/null
}

# release install|upgrade CHART ARGUMENT... also sets $admin and $app at an installation, so a later change of the keys is noticed.
release() {
	helm "$1" weed "$2" -f "$here/values.yaml" "${@:3}" >/dev/null
	[[ $1 == upgrade ]] || admin=$(key_of weed) app=$(key_of weed-user-app)
}

secret() { api "api/v1/namespaces/default/secrets/$1" | jq -er ".data.$2 | @base64d"; }
key_of() { echo "$(secret "$1" AWS_ACCESS_KEY_ID):$(secret "$1" AWS_SECRET_ACCESS_KEY)"; }
# pod NUMBER FILTER
pod() { api "api/v1/namespaces/default/pods/weed-$1" | jq -er "$2"; }
# at NUMBER NAME_OF_A_PORT
at() { pod "$1" '"\(.status.podIP // error("no address")):\(.spec.containers[0].ports[] | select(.name == "'"$2"'").containerPort)"'; }
is_ready() { pod "$1" '.metadata.deletionTimestamp == null and .status.containerStatuses[0].ready'; }

# all_ready NUMBER... waits for these pods. No probe may have restarted them.
all_ready() {
	for n; do
		await is_ready "$n"
		pod "$n" '.status.containerStatuses[0].restartCount == 0' >/dev/null || fail "weed-$n was restarted"
	done
}

# put NUMBER PATH, and get NUMBER PATH
put() { await s3 "$app" -T "$rig/object" "$(at "$1" s3)/$2"; }
get() { await serves_object "$app" "$(at "$1" s3)/$2" "$rig/object"; }

# metrics NUMBER prints what the ServiceMonitor would read. Each of its endpoints must need its key.
metrics() {
	local port path name user password
	api apis/monitoring.coreos.com/v1/namespaces/default/servicemonitors/weed |
		jq -r '.spec.endpoints[] | [.port, .path, (.basicAuth | .username.name, .username.key, .password.key)] | @tsv' |
		while read -r port path name user password; do
			expect 'error: 401' http "$(at "$1" "$port")$path"
			expect weed_request_seconds http -u "$(secret "$name" "$user"):$(secret "$name" "$password")" "$(at "$1" "$port")$path"
			echo "$said"
		done
}

# check_access NUMBER... tries the buckets and the users of values.yaml.
check_access() {
	put "$1" photos/public
	for n; do
		get "$n" photos/public
		await serves "$(at "$n" s3)/photos/public" "$rig/object"
		await s3 "$admin" "$(at "$n" s3)/private"
		expect 'error: 403' s3 "$app" -X PUT -d text "$(at "$n" s3)/private/a"
		expect 'error: 401' http "$(at "$n" filer)/"
		expect 'error: 401' http "$(at "$n" master)/dir/assign"
		await metrics "$n"
	done
}

# ends_in_order NUMBER COMMAND... runs a command that deletes this pod.
ends_in_order() {
	kubectl logs -f "weed-$1" >"ended-$1.log" &
	await grep -q starts "ended-$1.log"
	"${@:2}" >/dev/null
	wait $!
	grep -q 'weed server has ended' "ended-$1.log" || fail "weed-$1 did not end in order: $(tail -n 3 "ended-$1.log")"
}
