using System.Buffers;
using System.Buffers.Binary;

namespace Loom.Raft.Proposals;

/// <summary>
/// Gathers writes of one process that will share a log entry, and remembers the caller of each (rule P7).
/// </summary>
/// <remarks>
/// Callers add their writes while the request waits in the loop's queue, under the lock of that queue. From
/// <see cref="Close"/> on, only the loop uses this object.
/// </remarks>
internal sealed class SharedWrites
{
    /// <summary>The max number of writes in one entry. Each needs one bit of a 64-bit mask.</summary>
    public const int MaxWrites = 64;

    /// <summary>
    /// The max size of a write that shares an entry. A larger write costs far more than its entry, so sharing would
    /// save little.
    /// </summary>
    public const int MaxWriteBytes = 4096;

    /// <summary>
    /// The max total bytes of the writes that share an entry. With it, the entry fits into one frame of the transport,
    /// and its array stays off the large object heap.
    /// </summary>
    private const int MaxBytes = 32 << 10;

    private (object? Caller, long Began)[] callers = new (object?, long)[8];
    private byte[] gathered = ArrayPool<byte>.Shared.Rent(MaxBytes);
    private int length;

    /// <summary>Has one bit for each write whose caller has stopped waiting.</summary>
    private ulong left;

    public int Count { get; private set; }

    /// <summary>The number of callers that still wait for their results.</summary>
    public int Waiting => Count - (int)ulong.PopCount(left);

    public (object? Caller, long Began) this[int part] => callers[part];

    /// <summary>
    /// Adds a write to those that will share one log entry, or returns false if that entry has no room for it.
    /// </summary>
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

    /// <summary>Returns the payload of the shared entry, and frees the buffer. It may be called only once.</summary>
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
