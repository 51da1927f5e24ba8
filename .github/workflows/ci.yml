# .ci/run is the whole check. This file only gives it a machine.
name: CI

on:
  push:
    branches: [main]
    tags: ["v*"]
  pull_request:
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  check:
    runs-on: ubuntu-latest
    timeout-minutes: 120
    container:
      # .ci/run installs the packages of Debian 12. The fault laboratory needs root, network namespaces and loop disks.
      image: debian:12
      options: --privileged --init
    steps:
      - name: Install what the checkout and .NET need
        run: apt-get update -q && apt-get install -y -q --no-install-recommends ca-certificates curl git libc6-dev libicu72 python3
      - uses: actions/checkout@v4
        with:
          # The version comes from tags.
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-dotnet@v4
        with:
          global-json-file: global.json
      - name: Check
        env:
          # A tag, and a start by hand, get the full tier.
          TIER: ${{ (github.ref_type == 'tag' || github.event_name == 'workflow_dispatch') && 'full' || '' }}
        run: |
          git config --global --add safe.directory '*'
          .ci/run "$TIER"
