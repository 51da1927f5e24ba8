#!/usr/bin/env bash
# Native AOT of .NET 11: an expression tree that compares decimals throws when it is created, and the build gives no warning.
#
# C# names no method for this operator, so System.Linq.Expressions looks for it by reflection, and it has been trimmed.
# The tree is never compiled here. Seen: "InvalidOperationException: The binary operator GreaterThan is not defined".
#
# Needs the .NET SDK 11 and a C compiler. Exit code 0: the behaviour is as described here. It takes about a minute.
set -eu
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cat >"$work/filter.csproj" <<'X'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <OutputType>Exe</OutputType><TargetFramework>net11.0</TargetFramework><ImplicitUsings>enable</ImplicitUsings>
    <PublishAot>true</PublishAot><InvariantGlobalization>true</InvariantGlobalization><TreatWarningsAsErrors>true</TreatWarningsAsErrors>
  </PropertyGroup>
</Project>
X
cat >"$work/Program.cs" <<'X'
using System.Linq.Expressions;

Expression<Func<double?, bool>> ofDouble = price => price > 1.0;
Console.WriteLine($".NET {Environment.Version}\ndouble:  {ofDouble.Body.NodeType}");
try
{
    Expression<Func<decimal?, bool>> ofDecimal = price => price > 1m;
    Console.WriteLine($"decimal: {ofDecimal.Body.NodeType}");
    return 1;
}
catch (InvalidOperationException error)
{
    Console.WriteLine($"decimal: {error.Message}");
    return 0;
}
X
dotnet publish "$work/filter.csproj" -o "$work/out" -v q --disable-build-servers
"$work/out/filter"
