using System.Buffers;
using Loom.Core.Model;

namespace Loom.Store.Mvcc;

/// <summary>What one replica has of an index besides its line in the catalog: its entries, and what it has measured.</summary>
internal sealed class IndexEntries(EntryArena arena, bool isUnique)
{
    public EntryTree Tree { get; } = new(arena);

    /// <summary>In a unique index, how many entries repeat the value of another. Any thread may read it.</summary>
    public long Duplicates { get; private set; }

    /// <summary>Whether a record has had <see cref="MapKeys.UnknownValue"/>. If not, no query need look for one.</summary>
    public bool MayHaveUnknown { get; private set; }

    /// <summary>Whether this replica has served a query since this was last reset. No outcome depends on it.</summary>
    public bool WasQueried { get; set; }

    /// <summary>Whether a put has named the index since this was last reset. No outcome depends on it.</summary>
    public bool WasRequired { get; set; }

    /// <summary>Returns how many records have a value at a revision.</summary>
    public long Count(ReadOnlySpan<byte> value, long revision) =>
        Tree.Summarize(EntryRange.OfValue(value, revision)).Count;

    /// <summary>Appends the key of an entry to a buffer.</summary>
    public static void WriteKey(ArrayBufferWriter<byte> to, ReadOnlySpan<byte> value, ReadOnlySpan<byte> id)
    {
        int length = value.Length + 1 + id.Length;
        Span<byte> key = to.GetSpan(length);
        value.CopyTo(key);
        key[value.Length] = 0;
        id.CopyTo(key[(value.Length + 1)..]);
        to.Advance(length);
    }

    public void Add(ReadOnlySpan<byte> value, ReadOnlySpan<byte> id, long revision)
    {
        NoteValue(value);
        if (isUnique && IsTaken(value))
        {
            Duplicates++;
        }

        Tree.Add(KeyOf(value, id), revision);
    }

    public void End(ReadOnlySpan<byte> value, ReadOnlySpan<byte> id, long revision)
    {
        Tree.End(KeyOf(value, id), revision);
        if (Duplicates > 0 && IsTaken(value))
        {
            Duplicates--;
        }
    }

    /// <summary>Notes a value that has an entry, or will get one from <see cref="Load"/>.</summary>
    public void NoteValue(ReadOnlySpan<byte> value) => MayHaveUnknown |= value.SequenceEqual(MapKeys.UnknownValue.Span);

    /// <summary>Takes all entries of a state that is being loaded.</summary>
    /// <param name="leaves">The sorted entries. There must be at least one.</param>
    /// <param name="parts">How many parts each value of the index has.</param>
    public void Load(IReadOnlyCollection<EntryLeaf> leaves, int parts)
    {
        Tree.Load(leaves);
        Duplicates = isUnique ? CountDuplicates(leaves, parts) : 0;
    }

    private static long CountDuplicates(IEnumerable<EntryLeaf> leaves, int parts)
    {
        long duplicates = 0;
        ArrayBufferWriter<byte> previous = new();
        foreach (EntryLeaf leaf in leaves)
        {
            for (EntryReader entry = new(leaf.Entries); entry.MoveNext(); )
            {
                if (entry.Life.IsLive)
                {
                    ReadOnlySpan<byte> value = ValueIn(entry.Key, parts);
                    duplicates += value.SequenceEqual(previous.WrittenSpan) && !MapKeys.HasNull(value) ? 1 : 0;
                    previous.ResetWrittenCount();
                    previous.Write(value);
                }
            }
        }

        return duplicates;
    }

    /// <summary>Returns the value in the key of an entry, with the zero behind it. No part of a value contains a zero.</summary>
    /// <remarks>An unknown value has only one part, and the result may then include some of the id.</remarks>
    private static ReadOnlySpan<byte> ValueIn(ReadOnlySpan<byte> key, int parts)
    {
        int length = 0;
        for (int part = 0; part < parts; part++)
        {
            length += key[length..].IndexOf((byte)0) + 1;
        }

        return key[..length];
    }

    /// <summary>Returns the key of an entry. It is valid until the next call.</summary>
    private ReadOnlySpan<byte> KeyOf(ReadOnlySpan<byte> value, ReadOnlySpan<byte> id)
    {
        arena.Key.ResetWrittenCount();
        WriteKey(arena.Key, value, id);
        return arena.Key.WrittenSpan;
    }

    private bool IsTaken(ReadOnlySpan<byte> value) => !MapKeys.HasNull(value) && Count(value, EntryTree.Newest) > 0;
}

/// <summary>An index entry that a command adds or ends.</summary>
/// <param name="Index">The index.</param>
/// <param name="Value">The indexed value.</param>
/// <param name="Id">The id of the record.</param>
internal readonly record struct EntryChange(CatalogIndex Index, ReadOnlyMemory<byte> Value, ReadOnlyMemory<byte> Id)
{
    /// <summary>An upper estimate of the entry's memory, which is the same on every replica.</summary>
    public int Bytes => 16 + Value.Length + Id.Length;
}
