using System.IO.Hashing;
using System.Runtime.InteropServices;

namespace Loom.Bench.Wide;

/// <summary>Turns a number into a value that looks random, and is the same in each process.</summary>
internal static class Scatter
{
    public static ulong Of(long number) => XxHash3.HashToUInt64(MemoryMarshal.AsBytes([number]));

    public static Guid GuidOf(long number)
    {
        Span<byte> bytes = stackalloc byte[16];
        _ = XxHash128.Hash(MemoryMarshal.AsBytes([number]), bytes);
        return new Guid(bytes);
    }
}
