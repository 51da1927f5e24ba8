using System.Buffers;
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

    public void Assign(ReadOnlySpan<byte> entries)
    {
        int capacity = Math.Max(FullBytes, entries.Length);
        if (buffer.Length != capacity)
        {
            buffer = new byte[capacity];
        }

        entries.CopyTo(buffer);
        length = entries.Length;
    }

    public override EntrySummary Summarize()
    {
        EntrySummary summary = EntrySummary.Empty;
        for (EntryReader entry = new(Entries); entry.MoveNext(); )
        {
            summary = summary.With(entry.Life);
        }

        return summary;
    }
}

/// <summary>Decodes the entries of a leaf in order. A thread may use only one reader at a time.</summary>
internal ref struct EntryReader(ReadOnlySpan<byte> entries)
{
    [ThreadStatic]
    private static byte[]? keyBuffer;

    private readonly Span<byte> key = keyBuffer ??= new byte[OperationLimits.MaxKeyBytes];
    private int keyLength;

    public readonly ReadOnlySpan<byte> Key => key[..keyLength];

    /// <summary>How many bytes of the key were taken from the previous one.</summary>
    public int Shared { get; private set; }

    public EntryLife Life { get; private set; }

    /// <summary>The encoded entries behind the current one.</summary>
    public ReadOnlySpan<byte> Rest { get; private set; } = entries;

    public bool MoveNext()
    {
        ReadOnlySpan<byte> rest = Rest;
        if (rest.IsEmpty)
        {
            return false;
        }

        Shared = (int)Varint.Take(ref rest);
        keyLength = Shared + ZeroRuns.Take(ref rest, key[Shared..]);
        ReadLife(rest);
        return true;
    }

    /// <summary>
    /// Passes the next entry if it shares more than <paramref name="common"/> bytes with the current one. Both then compare
    /// alike with a key that has just that many bytes in common with the current one, so a search need not decode it.
    /// </summary>
    /// <remarks>It sets <see cref="Life"/> but not <see cref="Key"/>. Repeat it until it fails before the next <see cref="MoveNext"/>.</remarks>
    public bool TrySkip(int common)
    {
        ReadOnlySpan<byte> rest = Rest;
        if (rest.IsEmpty || (int)Varint.Take(ref rest) <= common)
        {
            return false;
        }

        ReadLife(rest[ZeroRuns.SizeOf(rest)..]);
        return true;
    }

    private void ReadLife(ReadOnlySpan<byte> rest)
    {
        long birth = (long)Varint.Take(ref rest);
        long age = (long)Varint.Take(ref rest);
        Life = new(birth, age == 0 ? EntryLife.Never : birth + age);
        Rest = rest;
    }
}
