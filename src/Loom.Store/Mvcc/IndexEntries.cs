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

    public void Add(ReadOnlySpan<byte> value, ReadOnlySpan<byte> id, EntryLife life)
    {
        MayHaveUnknown |= value.SequenceEqual(MapKeys.UnknownValue.Span);
        if (isUnique && life.IsLive && IsTaken(value))
        {
            Duplicates++;
        }

        Tree.Add([.. value, 0, .. id], life);
    }

    public void End(ReadOnlySpan<byte> value, ReadOnlySpan<byte> id, long revision)
    {
        Tree.End([.. value, 0, .. id], revision);
        if (Duplicates > 0 && IsTaken(value))
        {
            Duplicates--;
        }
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
