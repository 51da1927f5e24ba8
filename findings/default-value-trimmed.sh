#!/usr/bin/env bash
# .NET 11: in a trimmed or native program, [DefaultValue(typeof(decimal), "2.5")] throws when its Value is read.
#
# That is the only way to give the attribute a decimal. The build of the program gives no warning for it, and the other
# constructors still work. PublishAot or PublishTrimmed in the project turns off the feature switch
# System.ComponentModel.DefaultValueAttribute.IsSupported, and does so for a plain `dotnet run` too.
#
# Needs the .NET SDK 11. Exit code 0: the behaviour is as described here. It takes under a minute.
set -eu
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cat >"$work/price.csproj" <<'X'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <OutputType>Exe</OutputType><TargetFramework>net11.0</TargetFramework><ImplicitUsings>enable</ImplicitUsings>
    <PublishAot>true</PublishAot><TreatWarningsAsErrors>true</TreatWarningsAsErrors>
  </PropertyGroup>
</Project>
X
cat >"$work/Program.cs" <<'X'
using System.ComponentModel;
using System.Reflection;

Console.WriteLine($".NET {Environment.Version}\ndouble:  {DefaultOf(nameof(Item.Weight))}");
try
{
    Console.WriteLine($"decimal: {DefaultOf(nameof(Item.Price))}");
    return 1;
}
catch (ArgumentException error)
{
    Console.WriteLine($"decimal: {error.Message}");
    return 0;
}

static object DefaultOf(string name) => typeof(Item).GetProperty(name).GetCustomAttribute<DefaultValueAttribute>().Value;

class Item
{
    [DefaultValue(2.5)]
    public double Weight { get; set; }

    [DefaultValue(typeof(decimal), "2.5")]
    public decimal Price { get; set; }
}
X
dotnet run --project "$work/price.csproj" --disable-build-servers
