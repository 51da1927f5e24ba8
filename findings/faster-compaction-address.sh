#!/usr/bin/env bash
# FASTER 2.6.5: compacting the log up to an address inside a page damages a live record.
#
# Log.Compact(address) copies live records to the tail and then drops the log below the address. Its parameter is any address
# below SafeReadOnlyAddress, for example a fifth of the read-only part. If the record that lies across this address has left
# memory, the end of the value that Compact copies is zeros. Nothing is thrown, and the record reads as found.
# Addresses at the start of a page are safe.
#
# Needs the .NET SDK 11 and NuGet. Exit code 0: the behaviour is as described here. It takes under a minute.
set -eu
work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
cat >"$work/compaction.csproj" <<'X'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup><OutputType>Exe</OutputType><TargetFramework>net11.0</TargetFramework><AllowUnsafeBlocks>true</AllowUnsafeBlocks><ImplicitUsings>enable</ImplicitUsings></PropertyGroup>
  <ItemGroup><PackageReference Include="Microsoft.FASTER.Core" Version="[2.6.5]" /></ItemGroup>
</Project>
X
cat >"$work/Program.cs" <<'X'
using FASTER.core;

const int Keys = 20_000, Rounds = 20, ValueBytes = 3000;
Console.WriteLine("Microsoft.FASTER.Core 2.6.5");
int inside = Damaged(args[0] + "/inside", aligned: false);
int atPages = Damaged(args[0] + "/pages", aligned: true);
Console.WriteLine($"damaged values of {Keys} after {Rounds} compactions: {inside} with addresses inside a page, {atPages} with addresses at a page's start");
return inside > 0 && atPages == 0 ? 0 : 1;

static int Damaged(string directory, bool aligned)
{
    using IDevice device = Devices.CreateLogDevice(directory + "/log");
    using FasterKV<long, SpanByte> store = new(new FasterKVSettings<long, SpanByte>
    {
        LogDevice = device, IndexSize = 1L << 24, PageSize = 1L << 20, MemorySize = 1L << 23, SegmentSize = 1L << 26,
    });
    using var session = store.For(new Functions()).NewSession<Functions>();
    byte[] value = new byte[ValueBytes];
    for (long key = 0; key < Keys; key++)
    {
        value.AsSpan().Fill((byte)(1 + (key % 250)));
        unsafe
        {
            fixed (byte* start = value)
            {
                SpanByte bytes = SpanByte.FromFixedSpan(new Span<byte>(start, value.Length));
                session.Upsert(ref key, ref bytes);
            }
        }
    }

    for (int round = 0; round < Rounds; round++)
    {
        long until = store.Log.BeginAddress + (long)(0.2 * (store.Log.SafeReadOnlyAddress - store.Log.BeginAddress));
        session.Compact(aligned ? until & ~((1L << 20) - 1) : until, CompactionType.Lookup);
    }

    int damaged = 0;
    for (long key = 0; key < Keys; key++)
    {
        byte[] found = [];
        Status status = session.Read(ref key, ref found);
        if (status.IsPending)
        {
            session.CompletePendingWithOutputs(out var outputs, wait: true);
            outputs.Next();
            (status, found) = (outputs.Current.Status, outputs.Current.Output);
            outputs.Dispose();
        }

        damaged += status.Found && found.Length == ValueBytes && found.All(b => b == 1 + (key % 250)) ? 0 : 1;
    }

    return damaged;
}

sealed class Functions : FunctionsBase<long, SpanByte, byte[], byte[], Empty>
{
    public override bool SingleReader(ref long key, ref byte[] input, ref SpanByte value, ref byte[] output, ref ReadInfo info) => Copy(ref value, ref output);

    public override bool ConcurrentReader(ref long key, ref byte[] input, ref SpanByte value, ref byte[] output, ref ReadInfo info) => Copy(ref value, ref output);

    public override bool SingleWriter(ref long key, ref byte[] input, ref SpanByte source, ref SpanByte target, ref byte[] output, ref UpsertInfo info, WriteReason reason)
    {
        source.CopyTo(ref target);
        return true;
    }

    public override bool ConcurrentWriter(ref long key, ref byte[] input, ref SpanByte source, ref SpanByte target, ref byte[] output, ref UpsertInfo info) => false;

    private static bool Copy(ref SpanByte value, ref byte[] output)
    {
        output = value.AsReadOnlySpan().ToArray();
        return true;
    }
}
X
dotnet run -c Release --project "$work" -- "$work/data"
