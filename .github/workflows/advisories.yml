# An advisory can appear without any commit, and an ordinary build only warns of it.
name: Advisories

on:
  schedule:
    - cron: "17 5 * * 1"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  audit:
    runs-on: ubuntu-latest
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-dotnet@v4
        with:
          global-json-file: global.json
      - name: Fail if a shipped package or one of its dependencies has an advisory
        run: dotnet restore packaging/nuget/packages.slnf --force -p:NuGetAudit=true -p:NuGetAuditMode=all -p:WarningsNotAsErrors=NU1603
