namespace Loom;

/// <summary>Selects the changes that a watch delivers.</summary>
public sealed record WatchQuery
{
    /// <summary>Creates a query for all puts and deletes in a range, from now on.</summary>
    public WatchQuery(KeyRange range) => Range = range;

    /// <summary>The key or the keys to watch.</summary>
    public KeyRange Range { get; init; }

    /// <summary>
    /// The first revision whose events are delivered. By default the watch delivers the changes after the call. If the
    /// revision is not written yet, the watch waits for it. If it is below the compacted revision, the watch ends at
    /// once with <see cref="LoomErrorCode.Compacted"/>.
    /// </summary>
    public Revision From { get; init; }

    /// <summary>Whether to deliver puts. The default is true.</summary>
    public bool IncludePuts { get; init; } = true;

    /// <summary>Whether to deliver deletes. The default is true.</summary>
    public bool IncludeDeletes { get; init; } = true;

    /// <summary>
    /// Whether each event should have the key as it was before, unless it did not exist or that version is compacted.
    /// This costs a read for each event.
    /// </summary>
    /// <remarks>
    /// The previous values of one revision may take a 64th of the replica's memory, which is 12 MiB in a container of
    /// 1 GiB. Further events of that revision come without theirs. Read such a key at the revision before its event.
    /// </remarks>
    public bool IncludePrevious { get; init; }

    /// <summary>
    /// Whether to deliver an empty batch when nothing has happened for <c>LoomOptions.WatchProgressInterval</c>. That
    /// batch says through which revision nothing has changed.
    /// </summary>
    public bool IncludeProgress { get; init; }

    /// <summary>
    /// Whether to also deliver an empty batch as soon as the watch has read all history, and then every two seconds
    /// while only other keys change. A reader that stores its progress must not wait ten minutes for such a batch.
    /// </summary>
    internal bool IncludeBookmarks { get; init; }

    /// <summary>Converts a range to a query without options.</summary>
    public static implicit operator WatchQuery(KeyRange range) => new(range);
}
