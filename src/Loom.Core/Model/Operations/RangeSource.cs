namespace Loom.Core.Model;

/// <summary>What the range of a query or a condition selects. etcd's API knows only keys.</summary>
internal enum RangeSource : byte
{
    Keys = 0,

    /// <summary>
    /// The entries of one index, by their positions (<see cref="MapKeys"/>). A query fails, and a condition is false, if
    /// the index may lack a record. A query counts no entries beyond its limit.
    /// </summary>
    Index = 1,

    /// <summary>The entries that an index has so far, even if it is incomplete. That serves to explain an error.</summary>
    IndexAsIs = 2,

    /// <summary>The present indexes of the maps whose records lie in the range, each as a <see cref="StoredIndex"/>.</summary>
    Catalog = 3,

    /// <summary>The present shapes of the maps whose records lie in the range (<see cref="StoredShape"/>).</summary>
    Shapes = 4,

    /// <summary>
    /// The records of the range that match the <see cref="MatchCondition"/> in a condition's value.
    /// It needs feature level 3.
    /// </summary>
    Matches = 5,
}

/// <summary>Relates a <see cref="RangeSource"/> to the keys of the store.</summary>
internal static class RangeSources
{
    /// <summary>Returns the keys that a read tells something about, and that its caller must be allowed to read.</summary>
    public static KeyRange KeysBehind(this RangeSource source, KeyRange range) =>
        source is RangeSource.Index or RangeSource.IndexAsIs && MapKeys.IndexOf(range) is { } index
            ? new MapKeys(index.Map).Records
            : range;
}
