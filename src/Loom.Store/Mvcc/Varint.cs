using System.Runtime.CompilerServices;

namespace Loom.Store.Mvcc;

/// <summary>Encodes numbers with seven bits in each byte, lowest first. Each method moves its span past the number.</summary>
internal static class Varint
{
    public const int MaxBytes = 10;

    public static void Put(ref Span<byte> rest, ulong number)
    {
        int length = 0;
        for (; number >= 0x80; number >>= 7)
        {
            rest[length++] = (byte)(number | 0x80);
        }

        rest[length] = (byte)number;
        rest = rest[(length + 1)..];
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static void Skip(ref ReadOnlySpan<byte> rest)
    {
        int last = 0;
        while (rest[last] >= 0x80)
        {
            last++;
        }

        rest = rest[(last + 1)..];
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static ulong Take(ref ReadOnlySpan<byte> rest)
    {
        ulong number = 0;
        for (int length = 0; ; length++)
        {
            number |= (rest[length] & 0x7FUL) << (7 * length);
            if (rest[length] < 0x80)
            {
                rest = rest[(length + 1)..];
                return number;
            }
        }
    }
}
