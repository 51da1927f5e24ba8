#!/usr/bin/env bash
# System.Text.Json of .NET 11: [JsonNamingPolicy] on a polymorphic base class does not name even the base's own properties.
#
# The metadata of the base says "tenant_id". But each value has a derived type, which does not inherit the attribute, so
# the JSON has "TenantId". Code that takes a stored name from the base's metadata then finds nothing, and gets no error.
# Seen: metadata: tenant_id, written: {"$type":"opened","TenantId":5}, and a read of "tenant_id":5 gives 0.
#
# Needs the .NET SDK 11. Exit code 0: the behaviour is as described here. It takes a few seconds.
set -eu
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cat >"$work/names.csproj" <<'X'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <OutputType>Exe</OutputType><TargetFramework>net11.0</TargetFramework><ImplicitUsings>enable</ImplicitUsings>
  </PropertyGroup>
</Project>
X
cat >"$work/Program.cs" <<'X'
using System.Text.Json;
using System.Text.Json.Serialization;

string named = JsonSerializerOptions.Default.GetTypeInfo(typeof(Happening)).Properties.Single().Name;
string written = JsonSerializer.Serialize<Happening>(new Opened { TenantId = 5 });
int read = JsonSerializer.Deserialize<Happening>("""{"$type":"opened","tenant_id":5}""").TenantId;
Console.WriteLine($".NET {Environment.Version}\nmetadata: {named}\nwritten:  {written}\nread:     {read}");
return named == "tenant_id" && written.Contains("\"TenantId\":5") && read == 0 ? 0 : 1;

[JsonNamingPolicy(JsonKnownNamingPolicy.SnakeCaseLower)]
[JsonDerivedType(typeof(Opened), "opened")]
abstract record Happening
{
    public int TenantId { get; init; }
}

sealed record Opened : Happening;
X
dotnet build "$work/names.csproj" -o "$work/out" -v q --disable-build-servers
"$work/out/names"
