using System.Runtime.CompilerServices;

namespace Loom.Store.Mvcc;

/// <summary>
/// Run-length encoding of the digit zero, for indexed values in memory and in hint files. Each integer in a key or an index has 20 digits,
/// so that it sorts as text, and most of them are leading zeros.
/// </summary>
/// <remarks>
/// Each part is a varint (twice the length of a literal, plus one if a run follows), the literal, and the run's length in
/// one byte. A part without a run is the last.
/// </remarks>
internal static class ZeroRuns
{
    /// <summary>A run of this length saves more than its part costs, so the encoding adds one varint at most.</summary>
    private static ReadOnlySpan<byte> ShortestRun => "00000"u8;

    /// <summary>Encodes bytes into <paramref name="rest"/>, and moves it past them.</summary>
    public static void Put(ref Span<byte> rest, scoped ReadOnlySpan<byte> plain)
    {
        while (plain.IndexOf(ShortestRun) is >= 0 and int start)
        {
            PutLiteral(ref rest, plain[..start], hasRun: true);
            plain = plain[start..];
            ReadOnlySpan<byte> longest = plain[..Math.Min(plain.Length, byte.MaxValue)];
            int zeros = longest.Length - longest.TrimStart((byte)'0').Length;
            rest[0] = (byte)zeros;
            rest = rest[1..];
            plain = plain[zeros..];
        }

        PutLiteral(ref rest, plain, hasRun: false);
    }

    /// <summary>Decodes bytes into <paramref name="plain"/>, moves <paramref name="rest"/> on, and returns their number.</summary>
    public static int Take(ref ReadOnlySpan<byte> rest, scoped Span<byte> plain)
    {
        int length = 0;
        while (true)
        {
            int head = (int)Varint.Take(ref rest);
            int literal = head >> 1;
            rest[..literal].CopyTo(plain[length..]);
            rest = rest[literal..];
            length += literal;
            if ((head & 1) == 0)
            {
                return length;
            }

            plain.Slice(length, rest[0]).Fill((byte)'0');
            length += rest[0];
            rest = rest[1..];
        }
    }

    /// <summary>Compares encoded bytes with the end of a key, without decoding them. The result is negative if they are smaller.</summary>
    /// <param name="encoded">Starts with the encoded bytes.</param>
    /// <param name="key">The key.</param>
    /// <param name="from">The position in the key with which the first byte is compared.</param>
    /// <param name="matched">The position of the first difference in the key.</param>
    public static int Compare(ReadOnlySpan<byte> encoded, ReadOnlySpan<byte> key, int from, out int matched)
    {
        matched = from;
        while (true)
        {
            int head = (int)Varint.Take(ref encoded);
            foreach (byte next in encoded[..(head >> 1)])
            {
                if (next - ByteAt(key, matched) is not 0 and int order)
                {
                    return order;
                }

                matched++;
            }

            if ((head & 1) == 0)
            {
                return matched - key.Length;
            }

            for (int end = matched + encoded[head >> 1]; matched < end; matched++)
            {
                if ('0' - ByteAt(key, matched) is not 0 and int order)
                {
                    return order;
                }
            }

            encoded = encoded[((head >> 1) + 1)..];
        }
    }

    /// <summary>Returns the size of the encoded bytes at the start of <paramref name="encoded"/>, without decoding them.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static int SizeOf(ReadOnlySpan<byte> encoded)
    {
        ReadOnlySpan<byte> rest = encoded;
        int runBytes;
        do
        {
            int head = (int)Varint.Take(ref rest);
            runBytes = head & 1;
            rest = rest[((head >> 1) + runBytes)..];
        } while (runBytes > 0);

        return encoded.Length - rest.Length;
    }

    /// <summary>Returns a byte of a key, or -1 behind its end, where it sorts before all longer keys.</summary>
    private static int ByteAt(ReadOnlySpan<byte> key, int position) => position < key.Length ? key[position] : -1;

    private static void PutLiteral(ref Span<byte> rest, scoped ReadOnlySpan<byte> literal, bool hasRun)
    {
        Varint.Put(ref rest, ((uint)literal.Length << 1) | (hasRun ? 1u : 0));
        literal.CopyTo(rest);
        rest = rest[literal.Length..];
    }
}
