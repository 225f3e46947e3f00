name: nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  long:
    strategy:
      fail-fast: false
      matrix:
        part:
          - race-blobs
          - race-names
          - databases
          - browser
          - clients
          - blobs
          - commands
          - packages
          - docker
          - helm
          - upgrades
          - release
          - disks
          - stripes
          - cluster
          - failover
          - chaos
          - busy
          - chaos-disks
          - sweep
          - simulators
          - disk-faults
          - life
          - life-fixed
          - life-plants
    runs-on: ubuntu-latest
    timeout-minutes: 60 # a runner has no caches, so it also installs the tools, and builds earlier releases
    container:
      image: golang:1.26-bookworm
      # The tests mount small disks, create network namespaces, and use IPv6 on loopback.
      options: --privileged --init --sysctl net.ipv6.conf.all.disable_ipv6=0
      # A privileged container has only the devices that existed at its start, and the kernel creates loop devices on demand.
      volumes: ["/dev:/dev"]
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # the upgrade tests build earlier releases
      - run: git config --global --add safe.directory "$PWD"
      - uses: mamba-org/setup-micromamba@v3
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      # An engine can't keep its layers on the job's overlay, and cgroup v2 hands out controllers only from a group without processes.
      - if: matrix.part == 'docker' || matrix.part == 'helm'
        run: |
          echo "TMPDIR=$RUNNER_TEMP" >>"$GITHUB_ENV"
          mkdir /sys/fs/cgroup/job
          xargs -rn1 </sys/fs/cgroup/cgroup.procs >/sys/fs/cgroup/job/cgroup.procs || true
          sed -E 's/\w+/+&/g' /sys/fs/cgroup/cgroup.controllers >/sys/fs/cgroup/cgroup.subtree_control
      - run: .ci/long ${{ matrix.part }}
      - uses: actions/upload-artifact@v7
        if: failure()
        with:
          name: ${{ matrix.part }}
          include-hidden-files: true
          path: |
            .ci/results/*.log
            /tmp/weed-life-*
