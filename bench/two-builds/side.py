#!/usr/bin/env python3
"""Builds the program of this folder against a checkout, so that several runs can share it: side.py CHECKOUT FOLDER"""
import pathlib
import subprocess
import sys

PROJECT = """<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <OutputType>Exe</OutputType>
    <TargetFramework>net11.0</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
    <Nullable>enable</Nullable>
    <DefineConstants>{constants}</DefineConstants>
  </PropertyGroup>
  <ItemGroup>
    <Compile Include="{source}/Program.cs;{source}/WorkflowCalls.cs;{source}/JobPages.cs" />
    <Compile Include="{source}/SizeSteps.cs;{source}/CatchUpMember.cs;{source}/../Loom.Bench/Bank/Account.cs" Condition="'{constants}' != ''" />
    <ProjectReference Include="{checkout}/src/Loom.Store/Loom.Store.csproj" />
    <ProjectReference Include="{checkout}/src/Loom.Jobs/Loom.Jobs.csproj" />
    <Using Include="Loom" />
    <Using Include="Loom.Store" />
  </ItemGroup>
</Project>"""

# The program follows the API of each build. A build has a feature if it has this file.
FEATURES = {
    "HAS_LOAD": "src/Loom.Core/Records/LoomMap.Load.cs",
    "HAS_LINQ": "src/Loom.Core/Records/Queries/QueryPlanner.cs",
}


def build(checkout, folder):
    if checkout.endswith(".dll"):
        return checkout
    folder.mkdir(exist_ok=True)
    source = pathlib.Path(__file__).resolve().parent
    checkout = pathlib.Path(checkout).resolve()
    constants = ";".join(name for name, path in FEATURES.items() if (checkout / path).exists())
    (folder / "side.csproj").write_text(PROJECT.format(source=source, checkout=checkout, constants=constants))
    subprocess.run(["dotnet", "build", folder, "-c", "Release", "-v", "q"], check=True, stdout=sys.stderr)
    return folder / "bin/Release/net11.0/side.dll"


if __name__ == "__main__":
    print(build(sys.argv[1], pathlib.Path(sys.argv[2])))
