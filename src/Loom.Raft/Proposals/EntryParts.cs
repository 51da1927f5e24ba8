using System.Buffers.Binary;

namespace Loom.Raft.Proposals;

/// <summary>Enumerates the writes in the body of a command entry.</summary>
/// <remarks>
/// <para>A plain entry has one write, which is its whole payload. If several writes share the entry, each has a prefix
/// (rule P7):</para>
/// <code>
/// u16 length, + 0x8000 if its caller has withdrawn it | the write
/// </code>
/// <para>A withdrawn write is returned as an empty one. The enumeration ends early if a length does not fit the
/// payload.</para>
/// </remarks>
internal struct EntryParts(ReadOnlyMemory<byte> body)
{
    public const int PrefixBytes = sizeof(ushort);

    private const int Withdrawn = 0x8000;

    private readonly int count = Envelope.CountOf(body.Span);
    private ReadOnlyMemory<byte> rest = Envelope.Payload(body);
    private int taken;

    public ReadOnlyMemory<byte> Current { get; private set; }

    /// <summary>Returns whether a payload consists of exactly <paramref name="count"/> prefixed writes.</summary>
    public static bool AreWhole(ReadOnlySpan<byte> payload, int count) => Skip(payload, count) == payload.Length;

    /// <summary>
    /// Marks one write of a shared payload as withdrawn. It changes the bytes, so no log or message may hold them.
    /// </summary>
    public static void Withdraw(Span<byte> payload, int part) => payload[Skip(payload, part) + 1] |= Withdrawn >> 8;

    public readonly EntryParts GetEnumerator() => this;

    public bool MoveNext()
    {
        int end = count == 1 ? rest.Length : Skip(rest.Span, 1);
        if (taken == count || end < 0)
        {
            return false;
        }

        if (count == 1)
        {
            Current = rest;
        }
        else
        {
            bool isWithdrawn = BinaryPrimitives.ReadUInt16LittleEndian(rest.Span) >= Withdrawn;
            Current = isWithdrawn ? default : rest[PrefixBytes..end];
        }

        rest = rest[end..];
        taken++;
        return true;
    }

    /// <summary>
    /// Returns the offset after the first <paramref name="count"/> writes, or -1 if the payload is too short for them.
    /// </summary>
    private static int Skip(ReadOnlySpan<byte> payload, int count)
    {
        int end = 0;
        for (; count > 0 && end + PrefixBytes <= payload.Length; count--)
        {
            end += PrefixBytes + (BinaryPrimitives.ReadUInt16LittleEndian(payload[end..]) & ~Withdrawn);
        }

        return count == 0 && end <= payload.Length ? end : -1;
    }
}
