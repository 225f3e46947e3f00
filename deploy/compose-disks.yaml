# One machine with four disks, of which any one may fail. docs/guide/disks.md says how to prepare the disks, and how to start it.
# All ports ask for a key, and are published on loopback only.
name: weed-disks

services:
  weed:
    image: ${WEED_IMAGE:?name the image that docker load has printed}
    pull_policy: never
    container_name: store
    command: server -disks=/srv/weed/disk{1...4} -filer -s3 -ip.bind=0.0.0.0 -readTokens
    # Start a new store with WEED_SURVIVE=1, which means -survive=1: erasure coding then lets the disks hold more.
    environment: {WEED_SURVIVE: "${WEED_SURVIVE:-0}"}
    volumes:
      # The directory above the disks, and not each disk. With rslave the container then sees a disk that the host mounts or unmounts later.
      - {type: bind, source: /srv/weed, target: /srv/weed, bind: {propagation: rslave}}
    ports: ["127.0.0.1:8333:8333", "127.0.0.1:8888:8888", "127.0.0.1:9333:9333"]
    restart: unless-stopped
    stop_grace_period: 90s # running requests may finish
    # The image has the same check, but not every container engine reads it from there.
    healthcheck: {test: [CMD, weed, health], interval: 10s, timeout: 5s, start_period: 1m}
