namespace Loom.Store.Mvcc;

/// <summary>The catalog of one replica, with the entries of all its indexes. Only the applier changes it.</summary>
internal sealed class SecondaryIndexes
{
    /// <summary>Trimming one leaf takes about as long as trimming this many keys.</summary>
    private const int KeysPerLeaf = 8;

    private readonly EntryArena arena = new();
    private volatile Catalog published = Catalog.Empty;
    private long trimmed;

    /// <summary>The catalog after the last command.</summary>
    public Catalog Installed { get; private set; } = Catalog.Empty;

    /// <summary>The catalog for readers. A reader must take its revision first, and the catalog is then no older.</summary>
    public Catalog Published => published;

    /// <inheritdoc cref="EntryArena.Bytes"/>
    public long Bytes => arena.Bytes;

    /// <inheritdoc cref="EntryArena.WorstCaseBytes"/>
    public long WorstCaseBytes => arena.WorstCaseBytes;

    /// <summary>Returns the same index with an empty set of entries in this replica.</summary>
    public CatalogIndex Open(CatalogIndex index) => index with { Entries = new(arena, index.Definition.IsUnique) };

    /// <summary>Takes over the catalog of a checkpoint or snapshot. The caller then adds the entries.</summary>
    public void Load(Catalog stored) =>
        Installed = stored
            .All.Where(one => !one.IsDropped)
            .Aggregate(stored, (catalog, one) => catalog.With(Open(one)));

    /// <summary>Replaces the catalog, and frees the entries of the indexes that this drops.</summary>
    public void Install(Catalog next, List<IndexEntries> dropped)
    {
        Installed = next;
        dropped.ForEach(entries => arena.Release(entries.Tree));
    }

    public void Publish()
    {
        // The entries come first, or a reader could find an index built that still lacks its last ones.
        arena.Publish();
        if (published != Installed)
        {
            published = Installed;
        }
    }

    /// <summary>Removes some of the entries that a compaction at a revision drops. Returns true if none is left.</summary>
    /// <param name="revision">The compacted revision.</param>
    /// <param name="budget">Roughly the max work, as a number of keys.</param>
    public bool Trim(long revision, int budget)
    {
        if (trimmed >= revision)
        {
            return true;
        }

        foreach (CatalogIndex index in Installed.All)
        {
            while (budget > 0 && index.Entries?.Tree.TryTrimLeaf(revision) == true)
            {
                budget -= KeysPerLeaf;
            }
        }

        arena.Publish();
        trimmed = budget > 0 ? revision : trimmed;
        return budget > 0;
    }
}
