# The long trials, every night. GitHub reports a failure to whoever last changed the schedule.
name: Nightly

on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  verify:
    runs-on: ubuntu-24.04
    # GitHub ends a job after six hours, so three jobs share the trials.
    timeout-minutes: 360
    strategy:
      fail-fast: false
      matrix:
        trials:
          - ''
          - --only more-changes,more-clusters
          - --only more --skip more-changes,more-clusters
    # The tests need Debian 12, root, and the kernel's namespaces. Docker cannot put its files on the container's own file system.
    container:
      image: node:20-bookworm
      options: --privileged --cgroupns=host --init --volume /tmp --volume /lib/modules:/lib/modules:ro
    steps:
      - uses: actions/checkout@v4
        with:
          # The trial of the upgrade builds the previous release.
          fetch-depth: 0
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: apt-get update -qq && apt-get install -y -qq kmod && modprobe --all vxlan br_netfilter
      - run: git config --global --add safe.directory "$PWD"
      # It also installs the programs that tests and trials share.
      - run: .ci/run
      - name: Install the programs that only trials need
        run: >-
          RUNLEVEL=1 apt-get install -y -qq --no-install-recommends
          podman containernetworking-plugins iperf3 keepalived haproxy musl-tools libc6-dev golang-go zsh fish
          e2fsprogs gnupg qemu-system-x86 qemu-system-arm qemu-user-static
      - run: ./skein verify all ${{ matrix.trials }}
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: test-logs-${{ strategy.job-index }}
          path: .skein/test-logs
          include-hidden-files: true
