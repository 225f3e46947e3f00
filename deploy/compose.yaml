# A cluster of three equal servers. Any one of them may be lost, with its volume.
# docs/reference/install.md says how to start it. All ports ask for a key, and are published on loopback only.
#
# An earlier file had seven services, the project name "weed" and the variable WEED_SECRET. This file can't use their volumes. Its own
# variable keeps it from starting empty in their place, and its own name keeps "docker compose down" away from them.
name: weed-cluster

x-server: &server
  image: ${WEED_IMAGE:?name the image that docker load has printed}
  pull_policy: never
  environment:
    WEED_SECRET: ${WEED_CLUSTER_SECRET:?see docs/reference/install.md. If you ran the compose file with seven services, go back to it. This file would start without your data}
    # Start a new store with WEED_SURVIVE=1, which means -survive=1: erasure coding then lets the volumes hold more.
    WEED_SURVIVE: ${WEED_SURVIVE:-0}
  restart: unless-stopped
  stop_grace_period: 90s # running requests may finish
  # The image has the same check, but not every container engine reads it from there.
  healthcheck: {test: [CMD, weed, health], interval: 10s, timeout: 5s, start_period: 1m}

# Servers know each other by name, because a container may get another address at each start.
# They listen on all interfaces, because with a second network a name has two addresses.
services:
  weed1:
    <<: *server
    command: server -dir=/data -ip=weed1 -ip.bind=0.0.0.0 -peers=weed1,weed2,weed3 -s3 -filer -readTokens
    volumes: ["weed1:/data"]
    ports: ["127.0.0.1:8333:8333", "127.0.0.1:8888:8888", "127.0.0.1:9333:9333"]
  weed2:
    <<: *server
    command: server -dir=/data -ip=weed2 -ip.bind=0.0.0.0 -peers=weed1,weed2,weed3 -s3 -filer -readTokens
    volumes: ["weed2:/data"]
    ports: ["127.0.0.1:8334:8333", "127.0.0.1:8889:8888", "127.0.0.1:9334:9333"]
  weed3:
    <<: *server
    command: server -dir=/data -ip=weed3 -ip.bind=0.0.0.0 -peers=weed1,weed2,weed3 -s3 -filer -readTokens
    volumes: ["weed3:/data"]
    ports: ["127.0.0.1:8335:8333", "127.0.0.1:8890:8888", "127.0.0.1:9335:9333"]

volumes:
  weed1:
  weed2:
  weed3:
