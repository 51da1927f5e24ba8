#!/usr/bin/env bash
# Microsoft.FASTER.Core 2.6.5: a checkpoint for which the disk had no space is reported as taken.
#
# TakeFullCheckpointAsync returns success = true and a token although its file system was full: failed writes only reach a trace.
# Recovering from that token throws. A program that deletes the checkpoint before it, or the log that it replays, on "success" has
# nothing left to recover from. What helps: read the new checkpoint's files back before anything older is deleted.
#
# Needs the .NET SDK 11, and `unshare` (util-linux) for a small file system of its own. Exit code 0: the behaviour is as described
# here. It takes under a minute.
set -eu
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cat >"$work/full.csproj" <<'X'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup><OutputType>Exe</OutputType><TargetFramework>net11.0</TargetFramework><ImplicitUsings>enable</ImplicitUsings></PropertyGroup>
  <ItemGroup><PackageReference Include="Microsoft.FASTER.Core" Version="2.6.5" /></ItemGroup>
</Project>
X
cat >"$work/Program.cs" <<'X'
using FASTER.core;

string log = args[0], small = args[1];
Guid token;
using (FasterKV<long, long> store = Open())
{
    using ClientSession<long, long, long, long, Empty, IFunctions<long, long, long, long, Empty>> session = store.NewSession(new SimpleFunctions<long, long>());
    for (long key = 0; key < 400_000; key++)
    {
        session.Upsert(key, key + 1);
    }

    (bool success, token) = await store.TakeFullCheckpointAsync(CheckpointType.FoldOver);
    Console.WriteLine($"free in the checkpoint's file system: {new DriveInfo(small).AvailableFreeSpace} bytes; the checkpoint says success = {success}");
    if (!success)
    {
        return 1;
    }
}

using FasterKV<long, long> again = Open();
try
{
    await again.RecoverAsync(token);
    Console.WriteLine("recovering from it works");
    return 0;
}
catch (Exception exception)
{
    Console.WriteLine($"recovering from it: {exception.GetType().Name}: {exception.Message}");
    return 3;
}

FasterKV<long, long> Open() => new(
    1 << 19, // 32 MiB of index
    new LogSettings { LogDevice = Devices.CreateLogDevice(Path.Combine(log, "hlog")), PageSizeBits = 20, MemorySizeBits = 26 },
    new CheckpointSettings { CheckpointDir = small });
X
dotnet build -c Release -o "$work/out" -v q -nologo "$work" >"$work/build.log" || { cat "$work/build.log"; exit 2; }
# run SIZE: a checkpoint in a file system of that size, then a recovery from it.
run() {
    rm -rf "$work/log" "$work/small"
    mkdir "$work/log" "$work/small"
    echo "Microsoft.FASTER.Core 2.6.5, checkpoints in a file system of $1:"
    unshare --mount --map-root-user sh -c "mount -t tmpfs -o size=$1 none '$work/small' && exec dotnet '$work/out/full.dll' '$work/log' '$work/small'"
}
run 256m || { echo "a checkpoint with enough space does not work here"; exit 2; }
status=0
run 16m || status=$?
[ "$status" = 3 ]
