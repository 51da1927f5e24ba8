using System.Buffers;
using System.Runtime.CompilerServices;
using Loom.Core.Model;

namespace Loom.Store.Mvcc;

/// <summary>A leaf of an <see cref="EntryTree"/>. It holds its entries in one array, in the order of their keys.</summary>
/// <remarks>
/// Neighbours mostly start alike, so each key is stored as its difference to the one before (front coding):
/// <code>
/// varint bytes shared with the previous key | the rest (ZeroRuns) | varint birth | varint death - birth, or 0 if live
/// </code>
/// A key that is inserted between two others shares at least as much with the second as the first did. So the entries
/// behind it stay valid, and so do those of two leaves that are joined.
/// </remarks>
internal sealed class EntryLeaf : EntryNode
{
    /// <summary>The size beyond which a leaf is split, unless it has only one entry.</summary>
    public const int FullBytes = 1024;

    /// <summary>The size up to which leaves are joined or loaded. It leaves room, so that the next entry does not split them.</summary>
    public const int RoomyBytes = FullBytes * 7 / 8;

    /// <summary>About the bytes that the objects of a leaf take, with its place in its parent.</summary>
    private const int OverheadBytes = 160;

    private byte[] buffer = [];
    private int length;

    public ReadOnlySpan<byte> Entries => buffer.AsSpan(0, length);

    public int MemoryBytes => length == 0 ? 0 : buffer.Length + OverheadBytes;

    /// <summary>Appends an entry whose key starts with <paramref name="shared"/> bytes of the previous one.</summary>
    public static void Write(ArrayBufferWriter<byte> to, ReadOnlySpan<byte> key, int shared, EntryLife life)
    {
        Span<byte> room = to.GetSpan(key.Length + (4 * Varint.MaxBytes));
        Span<byte> rest = room;
        Varint.Put(ref rest, (ulong)shared);
        ZeroRuns.Put(ref rest, key[shared..]);
        Varint.Put(ref rest, (ulong)life.Birth);
        Varint.Put(ref rest, life.IsLive ? 0 : (ulong)(life.Death - life.Birth));
        to.Advance(room.Length - rest.Length);
    }

    public void Assign(ReadOnlySpan<byte> entries) => Assign([], entries, []);

    /// <summary>Makes three parts the content of this leaf. The outer two may be the start and the end of its present content.</summary>
    public void Assign(ReadOnlySpan<byte> before, ReadOnlySpan<byte> middle, ReadOnlySpan<byte> behind)
    {
        length = before.Length + middle.Length + behind.Length;
        int capacity = Math.Max(FullBytes, length);
        if (buffer.Length != capacity)
        {
            buffer = new byte[capacity];
        }

        // The end moves first, because the middle may take its place.
        behind.CopyTo(buffer.AsSpan(length - behind.Length));
        middle.CopyTo(buffer.AsSpan(before.Length));
        before.CopyTo(buffer);
    }

    public override EntrySummary Summarize()
    {
        EntrySummary summary = EntrySummary.Empty;
        for (ReadOnlySpan<byte> rest = Entries; !rest.IsEmpty; )
        {
            Varint.Skip(ref rest);
            rest = rest[ZeroRuns.SizeOf(rest)..];
            summary = summary.With(EntryReader.TakeLife(ref rest));
        }

        return summary;
    }
}

/// <summary>Decodes the entries of a leaf in order.</summary>
/// <param name="entries">The encoded entries.</param>
/// <param name="buffer">Receives each key. It must start with the bytes that the first entry shares with the one before.</param>
internal ref struct EntryReader(ReadOnlySpan<byte> entries, Span<byte> buffer)
{
    [ThreadStatic]
    private static byte[]? keyBuffer;

    private readonly Span<byte> key = buffer;
    private int keyLength;

    /// <summary>Starts at the first entry of a leaf. A thread may use only one such reader at a time.</summary>
    public EntryReader(ReadOnlySpan<byte> entries)
        : this(entries, BufferOfThread) { }

    /// <summary>Room for the longest key.</summary>
    public static byte[] BufferOfThread => keyBuffer ??= new byte[OperationLimits.MaxKeyBytes];

    public readonly ReadOnlySpan<byte> Key => key[..keyLength];

    /// <summary>How many bytes of the key were taken from the previous one.</summary>
    public int Shared { get; private set; }

    public EntryLife Life { get; private set; }

    /// <summary>The encoded entries behind the current one.</summary>
    public ReadOnlySpan<byte> Rest { get; private set; } = entries;

    /// <summary>Decodes the birth and the death that follow a key, and moves <paramref name="rest"/> past them.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static EntryLife TakeLife(ref ReadOnlySpan<byte> rest)
    {
        long birth = (long)Varint.Take(ref rest);
        long age = (long)Varint.Take(ref rest);
        return new(birth, age == 0 ? EntryLife.Never : birth + age);
    }

    public bool MoveNext()
    {
        ReadOnlySpan<byte> rest = Rest;
        if (rest.IsEmpty)
        {
            return false;
        }

        Shared = (int)Varint.Take(ref rest);
        keyLength = Shared + ZeroRuns.Take(ref rest, key[Shared..]);
        Life = TakeLife(ref rest);
        Rest = rest;
        return true;
    }
}
