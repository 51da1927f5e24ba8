using System.Buffers.Binary;

namespace Loom.Raft.Proposals;

/// <summary>
/// Walks the writes of a command entry. A plain entry has one: its payload. In a shared entry (P7) each has a prefix:
/// <code>
/// u16 length, + 0x8000 if its caller has withdrawn it | the write
/// </code>
/// A withdrawn write comes as an empty one. The walk ends early at bytes that do not fit.
/// </summary>
internal struct EntryParts(ReadOnlyMemory<byte> body)
{
    public const int PrefixBytes = sizeof(ushort);

    private const int Withdrawn = 0x8000;

    private readonly int count = Envelope.CountOf(body.Span);
    private ReadOnlyMemory<byte> rest = Envelope.Payload(body);
    private int taken;

    public ReadOnlyMemory<byte> Current { get; private set; }

    /// <summary>Whether a payload is exactly so many writes.</summary>
    public static bool AreWhole(ReadOnlySpan<byte> payload, int count) => Skip(payload, count) == payload.Length;

    /// <summary>Marks a write in a payload that no log or message has.</summary>
    public static void Withdraw(Span<byte> payload, int part) => payload[Skip(payload, part) + 1] |= Withdrawn >> 8;

    public readonly EntryParts GetEnumerator() => this;

    public bool MoveNext()
    {
        int end = count == 1 ? rest.Length : Skip(rest.Span, 1);
        if (taken == count || end < 0)
        {
            return false;
        }

        Current =
            count == 1 ? rest
            : BinaryPrimitives.ReadUInt16LittleEndian(rest.Span) < Withdrawn ? rest[PrefixBytes..end]
            : default;
        rest = rest[end..];
        taken++;
        return true;
    }

    /// <summary>Where so many writes end. -1: they do not fit.</summary>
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
