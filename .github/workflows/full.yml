# Runs the tests that .ci/run leaves out: every night, on request, and before a release.
name: Full tests
on:
  schedule:
    - cron: '17 3 * * *'
  workflow_dispatch:
  workflow_call:
permissions:
  contents: read
jobs:
  full:
    runs-on: ubuntu-latest
    container:
      image: node:26-bookworm
      # The reference deployment creates namespaces and loop devices.
      options: --privileged --volume /dev:/dev
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v5
        with:
          # The compatibility tests build released versions from their commits.
          fetch-depth: 0
      # .ci/full installs Compose and Kubernetes with micromamba.
      - uses: mamba-org/setup-micromamba@v2
      - run: git config --global --add safe.directory "$PWD"
      - run: .ci/full
