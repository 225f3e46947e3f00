# Runs run.sh again in namespaces and cgroups of its own, and sets $rig to a directory that is removed afterwards.
# The network has no way out, and the containers' addresses exist only inside. /etc, /usr, /var, /run, /opt and /srv are private,
# and the kernel's global settings are read-only.

hierarchies=$(awk -F: '$2 != "" { print $2 ":" $3 }' /proc/self/cgroup) # none with cgroup v2

create_groups() {
	local name=weed-test-${rig##*.} hierarchy above
	if [[ -z $hierarchies ]]; then # the caller's group has processes, so it can't pass controllers on
		mkdir "/sys/fs/cgroup/$name"
		groups=("/sys/fs/cgroup/$name")
		return
	fi
	# The groups are below the caller's, so its limits still hold.
	for hierarchy in $hierarchies $(sed -n 's/^0::/unified:/p' /proc/self/cgroup); do
		hierarchy=${hierarchy#name=}
		above=/sys/fs/cgroup/${hierarchy%%:*}${hierarchy#*:}
		mkdir "$above/$name"
		groups+=("$above/$name")
		[[ $hierarchy != cpuset:* ]] || for file in cpuset.{cpus,mems}; do cat "$above/$file" >"$above/$name/$file"; done
		# By default, our dozens of processes together would get the time of one process on a busy machine.
		[[ ! -e $above/$name/cpu.shares ]] || echo 10240 >"$above/$name/cpu.shares"
	done
}

remove_rig() {
	for group in "${groups[@]}"; do await find "$group" -depth -type d -exec rmdir {} +; done
	rm -rf "$rig"
}

mount_groups() {
	local name
	umount -R /sys/fs/cgroup
	mount -t sysfs -o ro none /sys
	if [[ -z $hierarchies ]]; then
		mount -t cgroup2 none /sys/fs/cgroup
		mkdir /sys/fs/cgroup/rig
		echo 0 >/sys/fs/cgroup/rig/cgroup.procs
		sed -E 's/\w+/+&/g' /sys/fs/cgroup/cgroup.controllers >/sys/fs/cgroup/cgroup.subtree_control
		return
	fi
	mount -t tmpfs none /sys/fs/cgroup
	for name in $(cut -d: -f1 <<<"$hierarchies"); do
		mkdir "/sys/fs/cgroup/${name#name=}"
		mount -t cgroup -o "${name/#name=/none,name=}" cgroup "/sys/fs/cgroup/${name#name=}"
	done
}

if [[ $$ != 1 || -z ${WEEDTEST_RIG-} ]]; then
	((EUID == 0)) || fail "run this as root"
	rig=$(mktemp -d) groups=()
	trap remove_rig EXIT
	create_groups
	# shellcheck disable=SC2016 # for the inner shell
	WEEDTEST_RIG=$rig unshare --net --uts --ipc --pid --kill-child --mount-proc bash -ec \
		'for group in $0; do echo 0 >"$group/cgroup.procs"; done; exec unshare --cgroup bash "$@"' "${groups[*]}" "$0" "$@" &
	trap 'kill -KILL $!' INT TERM
	wait $!
	exit
fi

rig=$WEEDTEST_RIG
ip link set lo up
[[ -z $(ip route show default)$(ip -6 route show default) ]] || fail "this network namespace has a way out"
mount_groups
mount -t overlay -o "lowerdir=$tools/debian/usr:/usr" none /usr
mkdir -p "$rig"/{etc,etc.work,var/{lib,log,tmp,cache},srv}
ln -s ../run "$rig/var/run"
mount -t overlay -o "lowerdir=/etc,upperdir=$rig/etc,workdir=$rig/etc.work" none /etc
for dir in var srv; do mount --bind "$rig/$dir" "/$dir"; done
for dir in run opt; do mount -t tmpfs none "/$dir"; done
for dir in kernel vm fs; do mount --bind -o ro "/proc/sys/$dir" "/proc/sys/$dir"; done
rm -f /etc/resolv.conf /etc/hosts
echo 'nameserver 127.0.0.1' >/etc/resolv.conf
echo '127.0.0.1 localhost node' >/etc/hosts
hostname node
mount --make-rshared /
PATH=$PATH:/usr/sbin
