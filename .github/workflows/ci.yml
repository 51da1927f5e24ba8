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
    timeout-minutes: 240
    container:
      # .ci/run installs the packages of Debian 12. The fault laboratory needs root, network namespaces and loop disks.
      image: debian:12
      options: --privileged --init
    steps:
      - name: Install what the checkout, .NET and Node.js need
        run: apt-get update -q && apt-get install -y -q --no-install-recommends ca-certificates curl git libatomic1 libc6-dev libicu72 python3
      - uses: actions/checkout@v4
        with:
          # The version comes from tags, and .ci/lock compares with the commits of the releases.
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-dotnet@v4
        with:
          global-json-file: global.json
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - name: Install micromamba, with which .ci/run gets its linters, DuckDB, Kubernetes, Helm and an S3 server
        uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - name: Check
        env:
          # A tag, and a start by hand, get the full tier.
          TIER: ${{ (github.ref_type == 'tag' || github.event_name == 'workflow_dispatch') && 'full' || '' }}
        run: |
          git config --global --add safe.directory '*'
          .ci/run "$TIER"
      - name: Build the release
        if: github.ref_type == 'tag'
        env:
          DEBFULLNAME: ${{ vars.DEBFULLNAME }}
          DEBEMAIL: ${{ vars.DEBEMAIL }}
        run: LOOM_APP="$PWD/artifacts/node" packaging/release/build
      - uses: actions/upload-artifact@v4
        if: github.ref_type == 'tag'
        with:
          name: release
          path: artifacts/release
          if-no-files-found: error

  # Only this job may write, and it runs no code of the repository.
  publish:
    if: github.ref_type == 'tag'
    needs: check
    runs-on: ubuntu-latest
    timeout-minutes: 30
    environment: release
    permissions:
      contents: write
      packages: write
    env:
      GH_TOKEN: ${{ github.token }}
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: release
      - run: sha256sum --check --strict SHA256SUMS
      - name: Push the NuGet packages
        env:
          NUGET_API_KEY: ${{ secrets.NUGET_API_KEY }}
        run: dotnet nuget push '*.nupkg' --api-key "$NUGET_API_KEY" --source https://api.nuget.org/v3/index.json --skip-duplicate
      - name: Push the image
        run: |
          skopeo login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          skopeo copy oci-archive:loom-image.tar "docker://ghcr.io/${GITHUB_REPOSITORY,,}:${GITHUB_REF_NAME#v}"
      - name: Attach all files to a release
        run: gh release create "$GITHUB_REF_NAME" ./* --repo "$GITHUB_REPOSITORY" --verify-tag --notes "See CHANGELOG.md."
