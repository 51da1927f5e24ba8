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

    /// <summary>Returns the size of the encoded bytes at the start of <paramref name="encoded"/>, without decoding them.</summary>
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

    private static void PutLiteral(ref Span<byte> rest, scoped ReadOnlySpan<byte> literal, bool hasRun)
    {
        Varint.Put(ref rest, ((uint)literal.Length << 1) | (hasRun ? 1u : 0));
        literal.CopyTo(rest);
        rest = rest[literal.Length..];
    }
}
