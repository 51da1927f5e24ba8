#!/usr/bin/env bash
# System.Text.Json 10: with a JsonSerializerContext, an init property that the JSON lacks loses its default.
#
# The generated code sets every init property in an object initializer, with 0 or null if the JSON has no value.
# Reflection keeps the default. So does a context, for a property with set and for a constructor parameter.
#
# Needs the .NET SDK 10. Exit code 0: the behaviour is as described here. It takes under a minute.
set -eu
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cat >"$work/defaults.csproj" <<'X'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup><OutputType>Exe</OutputType><TargetFramework>net10.0</TargetFramework><ImplicitUsings>enable</ImplicitUsings></PropertyGroup>
</Project>
X
cat >"$work/Program.cs" <<'X'
using System.Text.Json;
using System.Text.Json.Serialization;

Cluster reflected = JsonSerializer.Deserialize<Cluster>("{}");
Cluster generated = JsonSerializer.Deserialize("{}", Context.Default.Cluster);
Console.WriteLine($".NET {Environment.Version}\nreflection: {reflected}\ncontext:    {generated}");
return reflected == new Cluster() && generated == new Cluster { Init = 0 } ? 0 : 1;

record Cluster(int Parameter = 3)
{
    public int Set { get; set; } = 3;
    public int Init { get; init; } = 3;
}

[JsonSerializable(typeof(Cluster))]
partial class Context : JsonSerializerContext;
X
dotnet run --project "$work/defaults.csproj" --disable-build-servers
