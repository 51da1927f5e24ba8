using Loom.Store.Model;

namespace Loom;

/// <summary>Selects the changes that a watch delivers.</summary>
public sealed record WatchQuery
{
    /// <summary>Creates a query for all puts and deletes in a range, from now on.</summary>
    public WatchQuery(KeyRange range) => Range = range;

    /// <summary>The key or the keys to watch.</summary>
    public KeyRange Range { get; init; }

    /// <summary>
    /// The first revision whose events are delivered. 0 (default): those after the call. One that is not written yet:
    /// silence until then. One below the compacted revision: the watch ends at once with
    /// <see cref="LoomErrorCode.Compacted"/>.
    /// </summary>
    public Revision From { get; init; }

    /// <summary>The history that <see cref="From"/> is of. Null: that of the store at the call.</summary>
    internal StoreHistory? History { get; init; }

    /// <summary>Whether to deliver puts. The default is true.</summary>
    public bool IncludePuts { get; init; } = true;

    /// <summary>Whether to deliver deletes. The default is true.</summary>
    public bool IncludeDeletes { get; init; } = true;

    /// <summary>
    /// Each event holds the pair that was there before, unless there was none or compaction took it. Costs a read for
    /// each event.
    /// </summary>
    public bool IncludePrevious { get; init; }

    /// <summary>
    /// Where nothing happens for <c>LoomOptions.WatchProgressInterval</c>, deliver an empty batch that says up
    /// to where that is known.
    /// </summary>
    public bool IncludeProgress { get; init; }

    /// <summary>
    /// Also deliver an empty batch as soon as the watch has read all history, and then every two seconds while only other
    /// keys change. A reader that stores its progress must not wait ten minutes for it.
    /// </summary>
    internal bool IncludeBookmarks { get; init; }

    /// <summary>A range is a query without options.</summary>
    public static implicit operator WatchQuery(KeyRange range) => new(range);
}
