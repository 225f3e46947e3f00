# Three masters, three volume servers that keep two copies of each blob, and a filer with S3.
# docs/install.md says how to start it. All ports ask for a key, and are published on loopback only.
name: weed

x-server: &server
  image: ${WEED_IMAGE:?name the image that docker load has printed}
  pull_policy: never
  environment:
    WEED_SECRET: ${WEED_SECRET:?make one with the command secret of the image}
  restart: unless-stopped
  stop_grace_period: 90s # running requests may finish
  # The image has the same check, but not every container engine reads it from there.
  healthcheck: {test: [CMD, weed, health], interval: 10s, timeout: 5s, start_period: 1m}

# Servers know each other by name, because a container may get another address at each start.
services:
  master1:
    <<: *server
    command: master -ip=master1 -mdir=/data -peers=master1:9333,master2:9333,master3:9333 -readTokens -defaultReplication=001
    volumes: ["master1:/data"]
    ports: ["127.0.0.1:9333:9333"]
  master2:
    <<: *server
    command: master -ip=master2 -mdir=/data -peers=master1:9333,master2:9333,master3:9333 -readTokens -defaultReplication=001
    volumes: ["master2:/data"]
    ports: ["127.0.0.1:9334:9333"]
  master3:
    <<: *server
    command: master -ip=master3 -mdir=/data -peers=master1:9333,master2:9333,master3:9333 -readTokens -defaultReplication=001
    volumes: ["master3:/data"]
    ports: ["127.0.0.1:9335:9333"]

  volume1:
    <<: *server
    command: volume -ip=volume1 -dir=/data -mserver=master1:9333,master2:9333,master3:9333 -readTokens
    volumes: ["volume1:/data"]
  volume2:
    <<: *server
    command: volume -ip=volume2 -dir=/data -mserver=master1:9333,master2:9333,master3:9333 -readTokens
    volumes: ["volume2:/data"]
  volume3:
    <<: *server
    command: volume -ip=volume3 -dir=/data -mserver=master1:9333,master2:9333,master3:9333 -readTokens
    volumes: ["volume3:/data"]

  # The names of files and objects are kept once, in its volume. Several filers need Redis: see docs/filer.md.
  filer:
    <<: *server
    command: filer -ip=filer -dir=/data -master=master1:9333,master2:9333,master3:9333 -readTokens -s3
    volumes: ["filer:/data"]
    ports: ["127.0.0.1:8333:8333", "127.0.0.1:8888:8888"]

volumes:
  master1:
  master2:
  master3:
  volume1:
  volume2:
  volume3:
  filer:
