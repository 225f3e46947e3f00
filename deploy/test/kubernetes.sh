# Installs and upgrades the chart at a real API server, with its controllers, strict validation and the pod security level "restricted".
# There is no node, so the pods and their claims are created, and stay pending. Run it in a network namespace of its own.
# Usage: kubernetes.sh DIRECTORY_OF_KUBERNETES_AND_ETCD HELM
. "${0%/*}/lib.sh"

bin=$1 helm_program=$2 chart=${0%/*}/../helm
export HOME=$scratch KUBECONFIG=$scratch/kubeconfig
unset "${!HELM_@}" "${!KUBERNETES_@}" {http,https,all}_proxy {HTTP,HTTPS,ALL}_PROXY
# The chart exists since 0.3.0.
charts=()
while read -r release commit; do
	charts+=("$release")
	mkdir "$scratch/$release"
	git archive "$commit:deploy/helm" | tar -C "$scratch/$release" -x
done < <(sed -n '/^0\.3\.0 /,$p' internal/test/releases/releases.txt)

serve() {
	"$bin/$1" "${@:2}" &>"$scratch/logs/$1" &
	pids[$1]=$!
}
token=$(openssl rand -hex 16)
echo "$token,admin,admin,system:masters" >"$scratch/tokens"
openssl genrsa -out "$scratch/accounts.key" 2048 2>/dev/null
serve etcd --data-dir="$scratch/etcd" --listen-client-urls=http://127.0.0.1:2379 --advertise-client-urls=http://127.0.0.1:2379 --listen-peer-urls=http://127.0.0.1:2380
serve kube-apiserver --etcd-servers=http://127.0.0.1:2379 --bind-address=127.0.0.1 --advertise-address=127.0.0.1 --endpoint-reconciler-type=none \
	--cert-dir="$scratch/certificates" --token-auth-file="$scratch/tokens" --authorization-mode=RBAC --service-cluster-ip-range=10.96.0.0/16 \
	--service-account-issuer=test --service-account-{,signing-}key-file="$scratch/accounts.key"
(umask 077 && cat >"$KUBECONFIG") <<-EOF
	{"apiVersion": "v1", "kind": "Config", "current-context": "test", "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}],
	 "clusters": [{"name": "test", "cluster": {"server": "https://127.0.0.1:6443", "certificate-authority": "$scratch/certificates/apiserver.crt"}}],
	 "users": [{"name": "test", "user": {"token": "$token"}}]}
EOF
namespace=default
kubectl() { "$bin/kubectl" --warnings-as-errors -n "$namespace" "$@"; }
await kubectl get --raw /readyz
serve kube-controller-manager --kubeconfig="$KUBECONFIG" --secure-port=0 --leader-elect=false \
	--controllers=statefulset,serviceaccount,garbagecollector,disruption,persistentvolumeclaim-protection-controller

# The Prometheus Operator is not installed, so the fields of the ServiceMonitor are not validated.
kubectl create -f "${0%/*}/servicemonitor.json" >/dev/null
await kubectl get servicemonitors

cat >"$scratch/values.yaml" <<-EOF
	replicas: 3
	buckets: [photos]
	users: [{name: app, actions: ["Read:photos"]}]
	serviceMonitor: {enabled: true}
	ingress: {enabled: true, host: s3.example.com, tlsSecret: tls}
EOF
website=(--set website.enabled=true,website.ingress.enabled=true,website.domains='{sites.example.com}')

# begin NAME DESCRIPTION goes on in a new namespace.
begin() {
	echo "$2"
	namespace=$1
	kubectl create namespace "$1" >/dev/null
	kubectl label namespace "$1" pod-security.kubernetes.io/{enforce,warn}=restricted >/dev/null
}

# helm install|upgrade CHART ARGUMENT... fails at any warning, and then has the API server validate each field of the release.
helm() {
	"$helm_program" -n "$namespace" "$1" weed "${@:2}" >/dev/null 2>"$scratch/warnings" && [[ ! -s $scratch/warnings ]] || fail "helm $*: $(<"$scratch/warnings")"
	"$helm_program" -n "$namespace" get manifest weed | kubectl apply --server-side --force-conflicts --dry-run=server --validate=strict -f - >/dev/null
}

has() { (($(kubectl get "$2" -o name | wc -l) == $1)); }
secrets() { kubectl get secrets -l app.kubernetes.io/name=weed -o json | jq -c '[.items[].data]'; }
container() { kubectl get statefulset weed -o json | jq -r ".spec.template.spec.containers[0]$1"; }

# has_new_pods lets the controller create the pods again. Only a pod, and not its template, is refused for its security.
has_new_pods() {
	kubectl delete pods --all >/dev/null
	await has "$1" pods
	[[ $(kubectl get pod weed-0 -o json | jq -r '.spec.containers[0].image') == "$image" ]] || fail "the pod has another image than $image"
}
image=weed:$(sed -n 's/^appVersion: "\(.*\)"$/\1/p' "$chart/Chart.yaml")

begin guard "a pod that may run as root is refused"
"$helm_program" -n guard install weed "$chart" --set podSecurityContext.runAsNonRoot=false &>/dev/null
await says 'violates PodSecurity' kubectl get events
has 0 pods || fail "the security level is not enforced"

begin one "one pod, which becomes three"
helm install "$chart"
has_new_pods 1
kubectl delete statefulset weed --cascade=foreground >/dev/null
helm upgrade "$chart" --set replicas=3
has_new_pods 3

begin disks "three pods with twelve disks, and the replacement of a volume"
helm install "$chart" -f "$scratch/values.yaml" "${website[@]}" --set persistence.disks=12
has_new_pods 3
await has 36 pvc
[[ $(container .resources.limits.memory) == 6Gi ]] || fail "the memory limit does not grow with the disks"
claim() { kubectl get pvc disk2-weed-0 -o 'jsonpath={.metadata.uid}'; }
before=$(claim)
kubectl delete pvc disk2-weed-0 --wait=false >/dev/null
kubectl delete pod weed-0 >/dev/null
await has 3 pods
await claim
[[ $said != "$before" ]] || fail "the pod has its old claim"

for old in "${charts[@]}"; do
	for how in --values="$scratch/values.yaml" --reuse-values; do
		name=${how%%=*}
		begin "from-${old//./-}${name#-}" "an upgrade from $old with $name"
		helm install "$scratch/$old" -f "$scratch/values.yaml"
		await has 3 pods
		before=$(secrets)
		helm upgrade "$chart" "$how"
		has_new_pods 3
		helm upgrade "$chart" "$how" "${website[@]}"
		[[ $(secrets) == "$before" ]] || fail "the upgrade has changed the Secrets"
		has 2 ingresses || fail "the website has no Ingress"
	done
done
echo "the API server accepts the chart"
