namespace Loom;

/// <summary>
/// Events in the order of their revisions, those of a revision together and in the order of its transaction: a revision
/// is never split over two batches.
/// </summary>
/// <param name="Revision">The watch is complete through this revision: to take it up again, begin at the next.</param>
/// <param name="Events">None: a mark of progress.</param>
public sealed record WatchBatch(Revision Revision, IReadOnlyList<WatchEvent> Events)
{
    /// <summary>
    /// The newest revision of this replica when the batch was made; far from <see cref="Revision"/> while the watch is
    /// reading history.
    /// </summary>
    public Revision StoreRevision { get; init; }

    /// <summary>
    /// The watch was behind when it got this: it began in the past, or its reader was slow. etcd's API sends such
    /// events together, and all others in a response for each revision.
    /// </summary>
    public bool IsHistory { get; init; }

    /// <summary>Says only that nothing else happened.</summary>
    public bool IsProgress => Events.Count == 0;
}
