# A cluster of an earlier release gets the installed one server by server, in the order of docs/reference/upgrade.md. Then it goes
# back. After each step it takes writes, and has all earlier ones.
# Usage: rolling.sh ROOT OLD_BINARY
. "${0%/*}/lib.sh"

old=$2 masters=127.0.0.1:9333,127.0.0.1:9334,127.0.0.1:9335
declare -A flags=([master]="-peers=$masters -defaultReplication=001" [volume]="-mserver=$masters" [filer]="-master=$masters")
servers=(master:{9333..9335} volume:{8081,8082} filer:8888)

# launch BINARY ROLE:PORT
launch() {
	local role=${2%:*} port=${2#*:} dir=-dir
	[[ $role != master ]] || dir=-mdir
	# shellcheck disable=SC2086 # several flags
	start "$2" "$1" "$role" "-port=$port" "$dir=/tmp/$port" -pulseSeconds=1 ${flags[$role]}
}

replace() {
	echo "$2 becomes $1"
	stop "$2"
	[[ $1 != "$old" || $2 != filer:* ]] || run weed filer.check "-dir=/tmp/${2#*:}" -downgrade
	launch "$1" "$2"
	await http "127.0.0.1:${2#*:}/readyz"
	store "step-$((++step))"
	all_is_there
}

step=0
for server in "${servers[@]}"; do launch "$old" "$server"; done
store first
for server in "${servers[@]}"; do replace /usr/bin/weed "$server"; done
# The same order again, so that old masters meet new volume servers, too: a package upgrades all servers of a machine.
for server in "${servers[@]}"; do replace "$old" "$server"; done
