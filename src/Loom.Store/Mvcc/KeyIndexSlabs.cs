using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Loom.Store.Mvcc;

// KeyIndex stores its keys in a few large arrays (slabs) and not in an object for each key, so that a million keys cost
// the garbage collector nothing.
// Only the writer allocates and frees, and it frees only what no reader can reach (see KeyIndexReaders). The tables of
// chunks only grow. A reader loads a table after the number that it looks up (acquire), so that number is always inside
// it.

/// <summary>One change of a key in 12 bytes: the position of its record, and whether it deleted the key.</summary>
[StructLayout(LayoutKind.Sequential, Pack = 4)]
internal readonly struct KeyChange(RecordKey at, bool isDeleted)
{
    private readonly long main = at.Main;
    private readonly int subAndTombstone = (at.Sub << 1) | (isDeleted ? 1 : 0);

    public long Main => main;

    public bool IsDeleted => (subAndTombstone & 1) != 0;

    public RecordKey At => new(main, subAndTombstone >> 1);
}

/// <summary>
/// The versions of a key, in 48 bytes. It holds the newest change, and refers to the older ones: the first
/// <see cref="OlderCount"/> elements of a history in <see cref="KeyHistories"/>, oldest first.
/// </summary>
[StructLayout(LayoutKind.Sequential, Pack = 4)]
internal struct KeyState
{
    public KeyChange Head;
    public long Create;
    public long Version;
    public int Older;
    public int OlderCount;
    public RecordMark Mark;

    /// <summary>True if a compaction may find something to drop for this key.</summary>
    public readonly bool HasHistory => OlderCount > 0 || Head.IsDeleted;

    public readonly KeyHead Newest => new(Head.At, Head.IsDeleted, Create, Version, Mark);
}

/// <summary>
/// Stores the entry of each key: its state, directly followed by the key's bytes, so that both arrive from memory
/// together. An entry keeps its number while its key is in the index, and its state changes in place.
/// </summary>
internal sealed class EntrySlab : Slab
{
    /// <summary>The value that stands for "no key" where the number of a key in the index is expected.</summary>
    public const int None = -1;

    private const int HeaderBytes = 64;

    /// <summary>
    /// A reference to the versions of the key with the number <paramref name="entry"/>, for the writer. Once readers
    /// can reach the key, only <see cref="Write"/> may change them.
    /// </summary>
    public ref KeyState this[int entry] => ref HeaderOf(entry).State;

    /// <summary>
    /// Returns a reference to the <see cref="KeyNode.Stamp"/> of the leaf that holds a key. Only the writer uses it.
    /// </summary>
    public ref int LeafStampOf(int entry) => ref HeaderOf(entry).LeafStamp;

    /// <summary>Returns a reference to the block of a key's newest tail in the <see cref="TailSlab"/>, for the writer.</summary>
    public ref int TailOf(int entry) => ref HeaderOf(entry).Tail;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public ReadOnlySpan<byte> KeyOf(int entry) => BytesBehind(ref HeaderOf(entry));

    /// <summary>
    /// Copies the <see cref="KeyState"/> of the key with the number <paramref name="entry"/>, from any thread. A
    /// sequence lock ensures that the copy is never a mixture of two states.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void Read(int entry, out KeyState state)
    {
        ref Header header = ref HeaderOf(entry);
        if (!TryCopy(ref header, out state))
        {
            state = AwaitWriter(ref header);
        }
    }

    /// <summary>
    /// Replaces the <see cref="KeyState"/> of the key with the number <paramref name="entry"/>. The key's sequence lock
    /// is odd meanwhile, which makes readers retry. Only the writer calls it.
    /// </summary>
    public void Write(int entry, in KeyState state)
    {
        ref Header header = ref HeaderOf(entry);
        Volatile.Write(ref header.Sequence, header.Sequence + 1);
        Volatile.WriteBarrier();
        header.State = state;
        Volatile.Write(ref header.Sequence, header.Sequence + 1);
    }

    /// <summary>
    /// Prefetches the state and the first bytes of the key with the number <paramref name="entry"/> into the CPU cache.
    /// </summary>
    public void Expect(int entry)
    {
        ref byte start = ref Unsafe.As<Header, byte>(ref HeaderOf(entry));
        Prefetch.Line(in start);
        Prefetch.Line(in Unsafe.Add(ref start, HeaderBytes));
    }

    public int Add(ReadOnlySpan<byte> key, in KeyState state)
    {
        int entry = Allocate(BlockSize(key.Length));
        ref Header header = ref HeaderOf(entry);
        header = new()
        {
            KeyBytes = key.Length,
            State = state,
            Tail = TailSlab.None,
        };
        key.CopyTo(BytesBehind(ref header));
        return entry;
    }

    public void Free(int entry) => Release(entry, BlockSize(HeaderOf(entry).KeyBytes));

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private ref Header HeaderOf(int entry) => ref Unsafe.As<byte, Header>(ref StartOf(entry));

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static Span<byte> BytesBehind(ref Header header) =>
        MemoryMarshal.CreateSpan(ref Unsafe.As<Header, byte>(ref Unsafe.Add(ref header, 1)), header.KeyBytes);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static bool TryCopy(ref Header header, out KeyState state)
    {
        int sequence = Volatile.Read(ref header.Sequence);
        state = header.State;
        Volatile.ReadBarrier();
        return (sequence & 1) == 0 && Volatile.Read(ref header.Sequence) == sequence;
    }

    /// <summary>
    /// Returns a consistent copy of a key's state, and retries while the writer is changing it. That takes nanoseconds,
    /// unless the system has preempted the writer, and then this thread must yield the core to it.
    /// </summary>
    private static KeyState AwaitWriter(ref Header header)
    {
        SpinWait wait = default;
        KeyState state;
        while (!TryCopy(ref header, out state))
        {
            wait.SpinOnce();
        }

        return state;
    }

    private static int BlockSize(int keyBytes) => RoundUp(HeaderBytes + Math.Max(1, keyBytes));

    [StructLayout(LayoutKind.Sequential, Pack = 4, Size = HeaderBytes)]
    private struct Header
    {
        public int Sequence;
        public int KeyBytes;
        public KeyState State;
        public int LeafStamp;
        public int Tail;
    }
}

/// <summary>
/// Allocates the memory for the older changes of keys, as blocks inside large arrays (chunks). A block's capacity is
/// not stored, because it is the next power of two from its count. The number of a block consists of the chunk (17
/// bits) and the offset (14 bits).
/// </summary>
internal sealed class ChangeSlab
{
    private const int Shift = 14;
    private const int ChunkLength = 1 << Shift;

    private readonly Stack<int>?[] free = new Stack<int>?[Shift + 1];
    private readonly Stack<int> freeChunks = new();
    private KeyChange[][] chunks = [];
    private int chunkCount;
    private int open = -1;
    private int openUsed = ChunkLength;

    public long Bytes { get; private set; }

    public static int Capacity(int count) => (int)BitOperations.RoundUpToPowerOf2((uint)count);

    public Span<KeyChange> Get(int block, int count) =>
        count == 0 ? [] : chunks[block >> Shift].AsSpan(block & (ChunkLength - 1), count);

    public void Free(int block, int count)
    {
        int capacity = Capacity(count);
        if (capacity > ChunkLength)
        {
            int chunk = block >> Shift;
            Bytes -= (long)chunks[chunk].Length * Unsafe.SizeOf<KeyChange>();
            chunks[chunk] = [];
            freeChunks.Push(chunk);
        }
        else
        {
            (free[BitOperations.Log2((uint)capacity)] ??= new()).Push(block);
        }
    }

    /// <summary>
    /// Allocates a memory block for <paramref name="capacity"/> changes of a key, and returns its number. Its content
    /// is undefined.
    /// </summary>
    public int Allocate(int capacity)
    {
        if (capacity > ChunkLength)
        {
            return AddChunk(capacity) << Shift;
        }

        if (free[BitOperations.Log2((uint)capacity)] is { } blocks && blocks.TryPop(out int block))
        {
            return block;
        }

        if (openUsed + capacity > ChunkLength)
        {
            open = AddChunk(ChunkLength);
            openUsed = 0;
        }

        block = (open << Shift) | openUsed;
        openUsed += capacity;
        return block;
    }

    private int AddChunk(int length)
    {
        if (!freeChunks.TryPop(out int chunk))
        {
            chunk = chunkCount++;
            if (chunk == chunks.Length)
            {
                Array.Resize(ref chunks, Math.Max(16, chunks.Length * 2));
            }
        }

        chunks[chunk] = new KeyChange[length];
        Bytes += (long)length * Unsafe.SizeOf<KeyChange>();
        return chunk;
    }
}
