#!/usr/bin/env bash
# .NET 11, Native AOT: a setting of the garbage collector is ignored in silence if its number begins with "0x".
#
# Microsoft's pages write such variables with and without the prefix, and the ordinary runtime takes both. So a program
# that is published natively loses its heap limit, and takes all the memory of its machine.
#
# Needs the .NET SDK 11 and gcc, on Linux x64. Exit code 0: the behaviour is as described here. It takes about a minute.
set -eu
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cd "$work"
cat >limit.csproj <<'X'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup><OutputType>Exe</OutputType><TargetFramework>net11.0</TargetFramework><PublishAot>true</PublishAot></PropertyGroup>
</Project>
X
cat >Program.cs <<'X'
long mebibytes = System.GC.GetGCMemoryInfo().TotalAvailableMemoryBytes >> 20;
System.Console.WriteLine(args.Length > 0 ? $".NET {System.Environment.Version}" : $"{mebibytes}");
X
dotnet publish -r linux-x64 -o out -v q --disable-build-servers
out/limit version

ordinary=$(DOTNET_GCHeapHardLimit=0x10000000 dotnet bin/Release/net11.0/linux-x64/limit.dll)
plain=$(DOTNET_GCHeapHardLimit=10000000 out/limit)
prefixed=$(DOTNET_GCHeapHardLimit=0x10000000 out/limit)
unlimited=$(out/limit)
echo "ordinary runtime, 0x10000000: $ordinary MiB"
echo "native, 10000000:             $plain MiB"
echo "native, 0x10000000:           $prefixed MiB"
echo "native, no limit:             $unlimited MiB"
[ "$ordinary" = 256 ] && [ "$plain" = 256 ] && [ "$prefixed" = "$unlimited" ] && [ "$prefixed" != 256 ]
