#!/usr/bin/env bash
# Runs scripts under a real Docker engine or a real kubelet, which has the newest images of ./dist and pulls nothing. Needs root, and fetch.sh.
# Usage: run.sh docker|kubelet SCRIPT...
#
# Each script begins in an empty directory, with the functions of ../checks.sh, ../mounts.sh and docker.sh or kubelet.sh.
# $plain and $compat name the images, and $source is the checkout.
# WEEDTEST_DOCKER_HOST names a local engine without containers and volumes, which is then used instead.
here=$(dirname "$(realpath "$0")")
. "$here/../checks.sh"
. "$here/../mounts.sh"
umask 022

[[ ${1-} =~ ^(docker|kubelet)$ && $# -gt 1 ]] || fail "usage: $0 docker|kubelet SCRIPT..."
source=$(realpath "$here/../../..") cache=${XDG_CACHE_HOME:-$HOME/.cache}/weed-ci patience=180 pause=1 named_engine=
tools=$cache/engine arch=$(dpkg --print-architecture)
[[ -d $tools/compose ]] || fail "the engine is missing: run $here/fetch.sh $tools"
plain_file=$(ls -t "$source"/dist/weed-*-image-"$arch".tar | sed -n 1p) || fail 'the images are missing: run "make images"'
compat_file=${plain_file%-*}-compat-$arch.tar plain=$(tar -xOf "$plain_file" manifest.json | jq -r '.[0].RepoTags[0]')
compat=$plain-compat
mapfile -t scripts < <(realpath "${@:2}")

[[ $1 != docker ]] || named_engine=${WEEDTEST_DOCKER_HOST-}
if [[ $named_engine ]]; then
	rig=$(mktemp -d)
	trap 'rm -rf --one-file-system "$rig"' EXIT
else
	. "$here/isolate.sh"
fi
unset {http,https,all}_proxy {HTTP,HTTPS,ALL}_PROXY "${!DOCKER_@}" "${!COMPOSE_@}" "${!HELM_@}" "${!KUBERNETES_@}" "${!WEED_@}" "${!MINIO_@}"
real_home=$HOME HOME=$rig
cd "$rig"
. "$here/$1.sh"
start_engine

failed=()
for script in "${scripts[@]}"; do
	echo "== ${script##*/} ($SECONDS s so far)"
	scratch=$(mktemp -d -p "$rig")
	# As the condition of an "if", the script would go on after a failed command.
	(
		set -E
		trap '((BASH_SUBSHELL > 1)) || echo "FAILED: ${BASH_SOURCE[0]##*/}:$LINENO: $BASH_COMMAND" >&2' ERR
		cd "$scratch"
		. "$script"
	) &
	if ! wait $!; then
		failed+=("${script##*/}")
		show_logs >&2 || true
	fi
	clear_engine
done
((${#failed[@]} == 0)) || fail "${failed[*]}"
echo "all work ($SECONDS s)"
