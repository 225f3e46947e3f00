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
          - life
          - life-fixed
          - life-plants
    runs-on: ubuntu-latest
    timeout-minutes: 60 # a runner has no caches, so it also installs the tools, and builds earlier releases
    container:
      image: golang:1.26-bookworm
      # The tests mount small disks, create network namespaces, and use IPv6 on loopback.
      options: --privileged --init --sysctl net.ipv6.conf.all.disable_ipv6=0
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the upgrade tests build earlier releases
      - run: git config --global --add safe.directory "$PWD"
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: .ci/long ${{ matrix.part }}
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: ${{ matrix.part }}
          include-hidden-files: true
          path: |
            .ci/results/*.log
            /tmp/weed-life-*
