name: ci

on:
  push:
    branches: [main]
  pull_request:
  workflow_call: # from release.yml

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  ci:
    runs-on: ubuntu-latest
    timeout-minutes: 60 # a runner has no caches, so it also builds the linter and earlier releases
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
      - run: .ci/run
