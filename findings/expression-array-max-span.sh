#!/usr/bin/env bash
# .NET 11: array.Max() in an expression tree no longer calls Enumerable.Max, and the tree cannot be interpreted.
#
# .NET 11 has added Max and Min for spans, and C# prefers those for an array. So unchanged source gives a LINQ provider
# another method, with an argument that the interpreter of expressions cannot hold. The compiled tree still works.
# Seen: method: MemoryExtensions.Max, compiled: 5, interpreted: ArgumentException.
#
# Needs the .NET SDK 11. Exit code 0: the behaviour is as described here. It takes a few seconds.
set -eu
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cat >"$work/largest.csproj" <<'X'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <OutputType>Exe</OutputType><TargetFramework>net11.0</TargetFramework><ImplicitUsings>enable</ImplicitUsings>
  </PropertyGroup>
</Project>
X
cat >"$work/Program.cs" <<'X'
using System.Linq.Expressions;

int[] limits = [1, 5];
Expression<Func<int>> largest = () => limits.Max();
Type owner = ((MethodCallExpression)largest.Body).Method.DeclaringType;
Console.WriteLine($".NET {Environment.Version}\nmethod:      {owner.Name}.Max\ncompiled:    {largest.Compile()()}");
try
{
    Console.WriteLine($"interpreted: {largest.Compile(preferInterpretation: true)()}");
    return 1;
}
catch (ArgumentException error)
{
    Console.WriteLine($"interpreted: {error.GetType().Name}");
    return owner == typeof(MemoryExtensions) ? 0 : 1;
}
X
dotnet build "$work/largest.csproj" -o "$work/out" -v q --disable-build-servers
"$work/out/largest"
