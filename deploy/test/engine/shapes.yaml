# The shapes that Compose files for MinIO have. Only the image is ours.
name: shapes

x-minio: &minio
  image: ${IMAGE}
  command: server /data --console-address ":9001"
  environment: &key {MINIO_ROOT_USER: minioadmin, MINIO_ROOT_PASSWORD: minioadmin}
  ports: ["127.0.0.1:9000:9000", "127.0.0.1:9001:9001"]
x-often: &often {interval: 1s, retries: 180}

services:
  # A named volume, and a second service that sets the store up with the real mc.
  mc-ready:
    <<: *minio
    volumes: ["data:/data"]
    healthcheck: {<<: *often, test: [CMD, mc, ready, local]}
  setup:
    image: weed-test/mc
    entrypoint: /bin/sh -c "mc alias set s3 http://mc-ready:9000 minioadmin minioadmin && mc mb s3/app"
    depends_on: {mc-ready: {condition: service_healthy}}

  curl:
    <<: *minio
    command: minio server /minio_data --console-address ":9001"
    environment: {MINIO_ACCESS_KEY: minioadmin, MINIO_SECRET_KEY: minioadmin}
    volumes: ["data:/minio_data"]
    healthcheck: {<<: *often, test: [CMD, curl, -f, "http://localhost:9000/minio/health/live"]}

  directory:
    <<: *minio
    volumes: ["./data:/data"]
    healthcheck: {<<: *often, test: "curl -sI http://localhost:9000/minio/health/live | grep -q '200 OK' || exit 1"}

  shell:
    <<: *minio
    entrypoint: sh
    command: -c 'mkdir -p /data/{app,other} && /usr/bin/minio server /data --console-address :9001'
    volumes: ["data:/data"]

  user:
    <<: *minio
    user: "1000"
    entrypoint: ""
    command: minio server /data --console-address :9001
    volumes: ["data:/data"]
    healthcheck: {<<: *often, test: [CMD-SHELL, mc ready local]}

  bitnami:
    image: ${IMAGE}
    environment: {<<: *key, MINIO_DEFAULT_BUCKETS: app}
    ports: ["127.0.0.1:9000:9000", "127.0.0.1:9001:9001"]
    volumes: ["data:/bitnami/minio/data"]

  older-bitnami:
    image: ${IMAGE}
    command: /opt/bitnami/scripts/minio/run.sh
    environment: {<<: *key, MINIO_DEFAULT_BUCKETS: app, MINIO_API_PORT_NUMBER: 9100, MINIO_CONSOLE_PORT_NUMBER: 9101}
    ports: ["127.0.0.1:9000:9100", "127.0.0.1:9001:9101"]
    volumes: ["data:/data"]

  secrets:
    <<: *minio
    command: server
    environment: {MINIO_ROOT_USER_FILE: key, MINIO_ROOT_PASSWORD_FILE: /run/secrets/key, MINIO_VOLUMES: "/mnt/data{1...4}", MINIO_CONSOLE_ADDRESS: ":9001"}
    secrets: [key]
    volumes: ["data:/mnt"]
    healthcheck: {<<: *often, test: "timeout 5s bash -c ':> /dev/tcp/127.0.0.1/9000' || exit 1"}

  # The settings are in a file, and the secrets have the names that MinIO's image expects.
  settings-file:
    <<: *minio
    command: server --console-address :9001
    environment: {MINIO_CONFIG_ENV_FILE: /etc/config.env}
    secrets: [{source: key, target: access_key}, {source: key, target: secret_key}]
    volumes: ["data:/mnt/data", "./config.env:/etc/config.env"]

  # This shape is refused.
  distributed:
    <<: *minio
    command: server --console-address ":9001" http://minio{1...4}/data{1...2}

secrets:
  key: {file: ./key}
volumes:
  data:
