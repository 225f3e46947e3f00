# Moves MinIO's buckets and users to weed, and then starts the applications. It can stay in place afterwards.
# docs/tasks/minio-compose.md says how to use it.

x-weed: &weed ${WEED_IMAGE:?name the compat image that docker load has printed}

services:
  # This is weed. It has the name under which your applications know MinIO. If that is another name, change it in the whole file.
  minio:
    image: *weed
    # -ip is the name at which the import reaches the store's servers.
    command: server /data --console-address :9001 -ip=minio -ip.bind=0.0.0.0
    # Add no MINIO_DEFAULT_BUCKETS before the move: the import fails if a bucket of MinIO exists here.
    environment: &key
      MINIO_ROOT_USER: &user ${MINIO_ROOT_USER:?give the root user of your MinIO}
      MINIO_ROOT_PASSWORD: &password ${MINIO_ROOT_PASSWORD:?give the root password of your MinIO}
    volumes: ["weed-data:/data"]
    ports: ["127.0.0.1:9000:9000", "127.0.0.1:9001:9001"]
    restart: unless-stopped
    stop_grace_period: 90s # running requests may finish
    healthcheck: {test: [CMD, weed, health], interval: 5s, timeout: 5s, start_period: 1m}

  # Your MinIO, on its data. Only the import and the host reach it, so nothing is written there any more.
  old:
    image: ${OLD_IMAGE:?name the image that your MinIO ran}
    # On a wrong volume, MinIO would begin an empty store, and the import of that store would succeed.
    entrypoint: [sh, -c, "ls -d /data/.minio.sys && exec minio server /data"]
    # Add what MinIO needs to read its data, such as MINIO_KMS_SECRET_KEY, or a "user:".
    environment: {<<: *key, MINIO_BROWSER: "off", MINIO_UPDATE: "off", MINIO_CALLHOME_ENABLE: "off"}
    volumes: ["${OLD_DATA:?name the volume or the directory with the data of MinIO}:/data"]
    networks: [import]
    depends_on: [minio] # so the container that ran MinIO before has ended

  # It fails if anything differs, and accepts no report by itself. Once it has succeeded, later runs change nothing.
  import:
    image: *weed
    entrypoint:
      - sh
      - -ec
      - |
        test -d /old/.minio.sys || { echo "OLD_DATA has no .minio.sys, so it is not the data of MinIO" >&2; exit 1; }
        curl -fs -o /dev/null --max-time 10 --retry 300 --retry-delay 1 --retry-all-errors http://old:9000/minio/health/cluster ||
          { echo "MinIO has not started: see docker compose logs old" >&2; exit 1; }
        exec weed import -from=http://old:9000 -drives=/old -master=minio:9001 -secretFile=/data/cluster.secret -finish "$$@"
      - import
    environment: {AWS_ACCESS_KEY_ID: *user, AWS_SECRET_ACCESS_KEY: *password}
    volumes: ["${OLD_DATA}:/old:ro", "weed-data:/data:ro"]
    networks: [default, import]
    healthcheck: {disable: true}
    depends_on:
      minio: {condition: service_healthy}
      old: {condition: service_started}

  # Put your applications here. Each needs this depends_on, and so does a service that creates buckets.
  app:
    image: *weed
    command: curl -fsS http://minio:9000/minio/health/ready
    depends_on:
      import: {condition: service_completed_successfully}

networks:
  import: {internal: true}

volumes:
  weed-data:
  minio-data: # the volume of OLD_DATA, as your own file declares it
