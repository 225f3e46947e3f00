# Runs Compose files for MinIO with the compat image.
export IMAGE=$compat
key=minioadmin:minioadmin
cp "$here/shapes.yaml" compose.yaml
echo minioadmin >key
printf '# MINIO_DOMAIN=x\r\n\r\nexport MINIO_VOLUMES="/mnt/data"\r\n# the end' >config.env
head -c 600000 /dev/urandom >object
stand_in mc

# try SERVICE COMMAND... checks a store, whose bucket exists after the command.
try() {
	echo "$1"
	docker compose up -d --wait "$1"
	local container
	container=$(docker compose ps -q "$1")
	# A service that waits for the health check does not try twice.
	"${@:2}" >/dev/null
	s3 $key -T object 127.0.0.1:9000/app/a
	expect 'Log in' curl -sSL --max-time 20 -H 'Accept: text/html' 127.0.0.1:9001/
	expect 'error: 403' http 127.0.0.1:9000/app/a
	for url in 127.0.0.1:9001/dir/assign "$(address "$container"):8080/1,0112345678"; do expect 'error: 401' http "$url"; done
	expect app docker exec "$container" weed bucket list
	has_no_warnings "$container"
	stop_in_order "$container"
	docker rm -v "$container" >/dev/null # only the file's own volume is left
	docker compose up -d "$1"
	await serves_object $key 127.0.0.1:9000/app/a object
	clear_engine
}
create_bucket() { s3 $key -X PUT 127.0.0.1:9000/app; }

try mc-ready docker compose run --rm -T setup
for service in curl directory user secrets settings-file; do try $service create_bucket; done
for service in shell bitnami older-bitnami; do try $service true; done
refuses -peers=HOST1 docker compose run --rm -T distributed
clear_engine

echo "the manual's file, also with the plain image"
block tasks/minio-compose.md 'Replace MinIO in a Compose file' >compose.yaml
try minio create_bucket
sed -i 's/-compat//; s/mc, ready, local/weed, health/' compose.yaml
try minio create_bucket

echo "certificates"
mkdir certs
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=localhost -keyout certs/private.key -out certs/public.crt 2>/dev/null
home=/root # in MinIO's image
for line in "$home/.minio/certs $compat server /data" "/certs -e MINIO_SCHEME=https $compat"; do
	# shellcheck disable=SC2086 # it has several arguments
	container=$(docker run -d -v "$PWD/certs:"$line)
	await docker exec "$container" mc --insecure ready local
	# Without the variables, MinIO's well-known key must not work.
	refuses 'error: 403' docker exec "$container" curl -fsS --cacert "${line%% *}/public.crt" --aws-sigv4 aws:amz:us-east-1:s3 -u $key \
		-H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' https://localhost:9000/
done

echo "what the image is not"
expect "weed ${plain#*:} " docker run --rm "$compat" --version
refuses 'no weed server runs here' docker run --rm "$compat" mc ready local
refuses github.com/minio/mc docker run --rm "$compat" mc mb local/ready
refuses 'needs public.crt' docker run --rm -e MINIO_SCHEME=https "$compat"
refuses 'not supported' docker run --rm -e MINIO_DISTRIBUTED_MODE_ENABLED=yes "$compat"
refuses 'user: UID:GID' docker run --rm -e MINIO_USERNAME=a -e MINIO_GROUPNAME=a "$compat" server /data
docker run --rm -w /var/lib/dpkg/status.d "$compat" sh -ec 'for name in * weed; do ls /usr/share/doc/$name/copyright; done' >/dev/null
! docker export "$container" | tar -tv | grep -E '^-.{2}(...)?[sS]' || fail "the image has a setuid program"
