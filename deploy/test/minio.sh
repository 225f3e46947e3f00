# Runs the compose file of docs/tasks/from-minio.md as it stands there.
# Usage: minio.sh ROOT CONFIG
. "${0%/*}/lib.sh"

service=$(sed -n '/^## Replace MinIO in a Compose file/,/^## /p' "${0%/*}/../../docs/tasks/from-minio.md" | sed -n '/^```yaml/,/^```$/{/^```/!p}' | yaml_to_json | jq -e .services.s3)
ask() { jq -er "$1" <<<"$service"; }
user=$(jq -r .config.User "$2")
mapfile -t environment < <(ask '.environment | to_entries[] | "\(.key)=\(.value)"')
mapfile -t check < <(ask .healthcheck.test | health_command)
ip address add 192.0.2.1/32 dev lo # a published port leads to the container's address, not to its loopback
at=192.0.2.1:$(ask '.ports[0] | split(":")[-1]') key=$(ask '.environment | "\(.MINIO_ROOT_USER):\(.MINIO_ROOT_PASSWORD)"')

mapfile -t words < <(ask .command | xargs printf '%s\n') # Compose reads quotes as a shell does
start s3 "$(jq -r '.config.Entrypoint[]' "$2")" "${words[@]}"
await health s3 "${check[@]}"
# A service that waits for the health check does not try twice.
http -o /dev/null "$at/minio/health/live"
s3 "$key" -X PUT "$at/photos"
s3 "$key" -X PUT -d 'an object' "$at/photos/a"
[[ $(s3 "$key" "$at/photos/a") == 'an object' ]] || fail "the object is not what was stored"
console=192.0.2.1:$(ask '.ports[1] | split(":")[-1]')
[[ $(curl -sSL --noproxy '*' --max-time 20 -H 'Accept: text/html' "$console/") == *'Log in'* ]] || fail "the published console does not ask for a login"
[[ -n $(ls "$root$(ask '.volumes[0] | split(":")[1]')") ]] || fail "the data is not in the volume"

kill -STOP "${pids[s3]}"
! health s3 "${check[@]}" -timeout=200ms || fail "a server that hangs counts as healthy"
kill -CONT "${pids[s3]}"
stop s3
