#!/bin/bash
# Takes the commands that the entry points of MinIO's image and of Bitnami's image take.

case $1 in
'' | /opt/bitnami/scripts/minio/run.sh) set -- ;;
minio | mc | weed | sh | bash | curl | /*) exec "$@" ;;
*) exec minio "$@" ;;
esac

# Without a command, this is a file for Bitnami's image.
refuse() {
	echo "weed: $1" >&2
	exit 1
}
[[ ! ${MINIO_DISTRIBUTED_MODE_ENABLED,,} =~ ^(yes|true|1)$ ]] ||
	refuse 'MINIO_DISTRIBUTED_MODE_ENABLED is not supported: see docs/reference/install.md for a cluster of three'
[[ ${MINIO_SCHEME,,} != https || -e /certs/public.crt ]] ||
	refuse 'MINIO_SCHEME=https needs public.crt and private.key in /certs'

# The data must be in the volume. Older files mount their volume at /data, which is a volume in any case.
if [[ $MINIO_DATA_DIR ]]; then
	set -- "$MINIO_DATA_DIR"
elif grep -Eq '^\S+ /bitnami(/minio(/data)?)? ' /proc/self/mounts; then
	set -- /bitnami/minio/data
elif [[ -z $MINIO_VOLUMES ]]; then
	set -- /data
fi
[[ ! -d /certs ]] || set -- "$@" --certs-dir /certs
set -- "$@" --address "${MINIO_ADDRESS:-:${MINIO_API_PORT_NUMBER:-9000}}" --console-address "${MINIO_CONSOLE_ADDRESS:-:${MINIO_CONSOLE_PORT_NUMBER:-9001}}"
# weed would report that these variables have no effect.
unset MINIO_{DATA_DIR,API_PORT_NUMBER,CONSOLE_PORT_NUMBER,SCHEME,DISTRIBUTED_MODE_ENABLED}
exec minio server "$@"
