# The README's two commands, on the systems on which people develop (docs/embed/windows-and-macos.md).
name: Other systems

on:
  push:
    branches: [main]
  workflow_dispatch:

permissions:
  contents: read

jobs:
  readme:
    strategy:
      fail-fast: false
      matrix:
        system: [windows-latest, macos-latest, ubuntu-24.04-arm]
    runs-on: ${{ matrix.system }}
    timeout-minutes: 40
    env:
      # A developer's build. The formatter, the analyzers and the lock files are checked on Linux.
      CI: "false"
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-dotnet@v4
        with:
          global-json-file: global.json
      - run: dotnet run --project src/Loom.Server -- demo
      - run: dotnet test
