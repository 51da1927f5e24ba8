using System.Buffers.Binary;
using System.Numerics;
using System.Runtime.InteropServices;

namespace Loom.Platform;

/// <summary>
/// Computes CRC-32C (Castagnoli) checksums with the processor's instruction. The result is the same on every processor,
/// which replicas depend on (rule T4). It is used for the log, frames, envelopes, records and etcd's HashKV.
/// </summary>
internal static class Crc32C
{
    /// <summary>The initial value of a running sum. The checksum is the bitwise complement of the final sum.</summary>
    public const uint Start = uint.MaxValue;

    /// <summary>Returns the running sum after these bytes.</summary>
    public static uint Append(uint sum, ReadOnlySpan<byte> bytes)
    {
        ReadOnlySpan<ulong> words = MemoryMarshal.Cast<byte, ulong>(bytes);
        foreach (ulong word in words)
        {
            sum = BitOperations.Crc32C(
                sum,
                BitConverter.IsLittleEndian ? word : BinaryPrimitives.ReverseEndianness(word)
            );
        }
        foreach (byte value in bytes[(words.Length * sizeof(ulong))..])
        {
            sum = BitOperations.Crc32C(sum, value);
        }
        return sum;
    }

    /// <summary>Returns the running sum after one more byte.</summary>
    public static uint Append(uint sum, byte value) => BitOperations.Crc32C(sum, value);

    /// <summary>Returns the running sum after the four bytes of a number, in little-endian order.</summary>
    public static uint Append(uint sum, int value) => BitOperations.Crc32C(sum, (uint)value);

    /// <summary>Returns the running sum after the eight bytes of a number, in little-endian order.</summary>
    public static uint Append(uint sum, long value) => BitOperations.Crc32C(sum, (ulong)value);

    /// <summary>
    /// Returns the checksum of all that <paramref name="checksum"/> already covers, followed by these bytes. The log
    /// chains its records this way (rule L2).
    /// </summary>
    public static uint Continue(uint checksum, ReadOnlySpan<byte> bytes) => ~Append(~checksum, bytes);

    /// <summary>
    /// Returns the checksum of a file or header that stores its own checksum in bytes 8 to 11. It covers all other
    /// bytes.
    /// </summary>
    public static uint OfHeader(ReadOnlySpan<byte> bytes) => Continue(Continue(0, bytes[..8]), bytes[12..]);
}
