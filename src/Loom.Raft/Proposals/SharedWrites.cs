using System.Buffers;
using System.Buffers.Binary;

namespace Loom.Raft.Proposals;

/// <summary>
/// Writes of one process that share an entry (P7). Callers add to it while its request waits for the loop, under the lock
/// of that queue. From <see cref="Close"/> on it is the loop's.
/// </summary>
internal sealed class SharedWrites
{
    /// <summary>One bit of a word for each.</summary>
    public const int MaxWrites = 64;

    /// <summary>A larger write costs far more than its entry.</summary>
    public const int MaxWriteBytes = 4096;

    /// <summary>The entry fits into one frame, and its array is no large object.</summary>
    private const int MaxBytes = 32 << 10;

    private (object? Caller, long Began)[] callers = new (object?, long)[8];
    private byte[] gathered = ArrayPool<byte>.Shared.Rent(MaxBytes);
    private int length;
    private ulong left;

    public int Count { get; private set; }

    /// <summary>Callers that have not left.</summary>
    public int Waiting => Count - (int)ulong.PopCount(left);

    public (object? Caller, long Began) this[int part] => callers[part];

    /// <summary>False: the entry is full.</summary>
    public bool TryAdd(ReadOnlySpan<byte> payload, object? caller, long began)
    {
        if (Count == MaxWrites || length + EntryParts.PrefixBytes + payload.Length > MaxBytes)
        {
            return false;
        }

        if (Count == callers.Length)
        {
            Array.Resize(ref callers, Math.Min(MaxWrites, 4 * Count));
        }

        callers[Count++] = (caller, began);
        BinaryPrimitives.WriteUInt16LittleEndian(gathered.AsSpan(length), (ushort)payload.Length);
        payload.CopyTo(gathered.AsSpan(length + EntryParts.PrefixBytes));
        length += EntryParts.PrefixBytes + payload.Length;
        return true;
    }

    /// <summary>The payload of the entry. Once.</summary>
    public ProposalBody Close()
    {
        ProposalBody body = new(gathered.AsSpan(0, length));
        ArrayPool<byte>.Shared.Return(gathered);
        gathered = [];
        return body;
    }

    public bool HasLeft(int part) => ((left >> part) & 1) != 0;

    public void Leave(int part) => left |= 1UL << part;
}
