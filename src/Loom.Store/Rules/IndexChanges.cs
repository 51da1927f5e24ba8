using Loom.Store.Mvcc;

namespace Loom.Store.Rules;

/// <summary>The part of a <see cref="WriteBatch"/> that changes the entries of secondary indexes, or their catalog.</summary>
internal sealed class IndexChanges(WorkMeter meter)
{
    private const int MaxKeptCapacity = 65_536;

    public List<EntryChange> Ended { get; } = [];

    public List<EntryChange> Added { get; } = [];

    /// <summary>The catalog from now on, or null if it stays as it is.</summary>
    public Catalog? Catalog { get; set; }

    /// <summary>The lines of the catalog that have changed, for the hash of the command.</summary>
    public List<CatalogIndex> Changed { get; } = [];

    /// <inheritdoc cref="Changed"/>
    public List<CatalogShape> ChangedShapes { get; } = [];

    /// <summary>The entries of the indexes that the command drops.</summary>
    public List<IndexEntries> Dropped { get; } = [];

    /// <summary>The size of the new entries, tails, fill keys and lines of the catalog. The proposer of the command could not know it.</summary>
    public long AddedBytes { get; set; }

    /// <summary>Returns the charge for adding or ending an entry.</summary>
    public static long WorkOf(in EntryChange entry) => WorkMeter.SeekBytes + (2L * entry.Bytes);

    public void Add(in EntryChange entry)
    {
        meter.Charge(WorkOf(entry));
        Added.Add(entry);
        AddedBytes += entry.Bytes;
    }

    public void End(in EntryChange entry)
    {
        meter.Charge(WorkOf(entry));
        Ended.Add(entry);
    }

    public void Discard()
    {
        Ended.Clear();
        Added.Clear();
        Changed.Clear();
        ChangedShapes.Clear();
        Dropped.Clear();
        Catalog = null;
        AddedBytes = 0;
        if (Ended.Capacity + Added.Capacity > MaxKeptCapacity)
        {
            Ended.Capacity = 0;
            Added.Capacity = 0;
        }
    }
}
