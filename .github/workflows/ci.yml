# Untried on GitHub: this file has only been checked with actionlint.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  ci:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    container:
      # The set-up needs Debian 12. This image has no micromamba, so tests of conda-forge's programs are skipped.
      image: debian:12
      # Tests start systemd and podman, and wait for stopped daemons, which an init must reap.
      options: --privileged --init
    steps:
      - name: Install git, without which the checkout has no history
        run: |
          apt-get update
          apt-get install -y --no-install-recommends ca-certificates git procps
          git config --system --add safe.directory '*'
      - uses: actions/checkout@v5
        with:
          # Tests of compatibility check out the earlier releases.
          fetch-depth: 0
          persist-credentials: false
      - run: bash .ci/run
