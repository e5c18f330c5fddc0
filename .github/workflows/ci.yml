# The checks of .ci/run, for every push to main and every pull request.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

jobs:
  ci:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    # The tests need Debian 12, root, and the kernel's namespaces. Docker cannot put its files on the container's own file system.
    container:
      image: node:20-bookworm
      options: --privileged --cgroupns=host --init --volume /tmp --volume /lib/modules:/lib/modules:ro
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: apt-get update -qq && apt-get install -y -qq kmod && modprobe --all vxlan br_netfilter
      - run: .ci/run
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: test-logs
          path: .skein/test-logs
          include-hidden-files: true
