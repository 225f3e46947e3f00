# Runs the image without arguments.
# Usage: image.sh ROOT CONFIG
. "${0%/*}/lib.sh"

echo '127.0.0.1 localhost' >"$root/etc/hosts" # as Docker does
user=$(jq -r .config.User "$2")
mapfile -t command < <(jq -r '.config.Entrypoint[], .config.Cmd[]' "$2")
mapfile -t check < <(jq .config.Healthcheck.Test "$2" | health_command)
start store "${command[@]}"
await health store "${check[@]}"
for at in 8888/ 9333/dir/assign 8080/1,0112345678; do await says 'error: 401' http "127.0.0.1:$at"; done
await http "$master/ui/login"
await first_key "$root/data"
key=$said
await says "${key#*:}" run weed shell -c 's3.key.list -secrets'
try_s3 "$key" 127.0.0.1
login=(-u "$key")
store first
all_is_there
stop store
