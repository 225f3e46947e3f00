# Moves the volume of a real MinIO with ../../compose-from-minio.yaml.
page=tasks/minio-compose.md key=admin:old-password at=127.0.0.1:9000
export COMPOSE_PROJECT_NAME=move
head -c 3000000 /dev/urandom >object
stand_in minio

cat >compose.yaml <<END
services:
  minio:
    image: weed-test/minio
    command: server /data
    environment: {MINIO_ROOT_USER: admin, MINIO_ROOT_PASSWORD: old-password, MINIO_BROWSER: "off"}
    ports: ["$at:9000"]
    volumes: ["minio-data:/data"]
volumes: {minio-data: }
END
mc() { MC_HOST_s3=http://$key@$at "$cache/stores/bin/mc" --quiet "$@" >/dev/null; }
docker compose up -d
await http $at/minio/health/cluster
for bucket in photos master deleted; do await s3 $key -X PUT $at/$bucket; done
for name in photos/r photos/r/unlisted master/a; do s3 $key -T object $at/$name; done
mc admin user add s3 app app-password
mc admin policy attach s3 readwrite --user app
docker compose down
cp compose.yaml before.yaml

echo "both images refuse MinIO's volume, which belongs to root"
for image in "$plain" "$compat"; do
	refuses minio-compose.md docker run --rm -v move_minio-data:/data "$image" server /data
	[[ $said != *chown* ]] || fail "$image advises a chown: $said"
done
refuses minio-compose.md docker run --rm -v move_minio-data:/bitnami/minio/data "$compat"

cp "$source/deploy/compose-from-minio.yaml" compose.yaml
block $page "Move MinIO's data" | sed 's|^OLD_IMAGE=.*|OLD_IMAGE=weed-test/minio|; s/_USER=.*/_USER=admin/; s/_PASSWORD=.*/_PASSWORD=old-password/' >.env
app_waits() { [[ $(state move-app-1 Status) == created ]] || fail "the application has started without its data"; }
app_runs() { [[ $(state move-app-1 Status) != created && $(docker wait move-app-1) == 0 ]] || fail "the application has not run"; }
all_is_there() { for name in photos/r photos/r/unlisted master/a; do serves_object app:app-password $at/$name object; done; }

echo "a wrong volume"
OLD_DATA=./typo refuses import docker compose up -d
expect 'not the data of MinIO' docker compose logs import
app_waits
is_empty typo

echo "the move"
follow $page "Move MinIO's data" 2
app_runs
all_is_there
old=$(address move-old-1)
docker compose run --rm -T --no-deps --entrypoint curl import -fsS "$old:9000/minio/health/live"
refuses 'curl: (' docker compose exec -T minio curl -sS --connect-timeout 2 "$old:9000/minio/health/live"
[[ -z $(docker port move-old-1) ]] || fail "MinIO has a published port"

echo "the file stays in place"
s3 $key -X DELETE $at/deleted
s3 $key -X PUT -d newer $at/master/a
mc admin user rm s3 app
follow $page "Move MinIO's data" 2
app_runs
expect 'error: 404' s3 $key $at/deleted
expect newer s3 $key $at/master/a
expect 'error: 403' s3 app:app-password $at/photos/r

echo "the store runs without the import, and without -ip"
docker compose down
sed "s|weed-test/minio|$compat|; s/minio-data/weed-data/" before.yaml >after.yaml
docker compose -f after.yaml up -d
await serves_object $key $at/photos/r object
docker compose -f after.yaml down -v

echo "a difference stops the move until somebody accepts it"
docker compose -f before.yaml up -d
await mc ilm rule add s3/photos --expire-days 1000 --expire-all-object-versions
docker compose -f before.yaml down
for _ in 1 2; do refuses import docker compose up -d; done
expect 'differs: bucket "photos"' docker compose logs import
app_waits
refuses 'differs: bucket "photos"' bash -c "$(block $page 'If something differs'); false"
follow $page 'If something differs' 2
app_runs
all_is_there
