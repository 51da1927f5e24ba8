using Loom.Store.Mvcc;

namespace Loom.Store.Maintenance;

/// <summary>A key visitor that collects the positions of the records in a page which are older than an index.</summary>
internal struct OlderPage(CatalogIndex index, KeyPage keys) : IKeyVisitor
{
    private KeyPage keys = keys;

    /// <summary>The page, which also counts the newer records.</summary>
    public readonly KeyPage Keys => keys;

    /// <summary>The positions, in the order of the keys.</summary>
    public List<RecordKey> Places { get; } = [];

    /// <summary>The max number of positions. The page ends before the next older record.</summary>
    public int MaxPlaces { get; init; } = int.MaxValue;

    public bool Visit(ReadOnlySpan<byte> key, in KeyHead head)
    {
        bool isOlder = head.At.Main <= index.DefinedAt;
        if (isOlder && Places.Count == MaxPlaces)
        {
            keys = new(0, 0);
        }

        if (!keys.Visit(key, head))
        {
            return false;
        }

        if (isOlder)
        {
            Places.Add(head.At);
        }

        return true;
    }
}
