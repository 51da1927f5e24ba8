using System.Diagnostics.CodeAnalysis;
using Loom.Core.Model;

namespace Loom;

/// <summary>
/// The changes that a watch delivers together, in the order of their revisions. The changes of one transaction are
/// never split over two batches.
/// </summary>
public sealed record WatchBatch : ILoomResult
{
    /// <summary>Creates an instance for an object initializer or a deserializer.</summary>
    public WatchBatch() { }

    [SetsRequiredMembers]
    internal WatchBatch(Revision revision, IReadOnlyList<WatchEvent> events)
    {
        Revision = revision;
        Events = events;
    }

    /// <summary>
    /// The watch has delivered all changes through this revision. To resume it, begin at the next one.
    /// </summary>
    public required Revision Revision { get; init; }

    /// <summary>The changes. There are none in a batch that only reports progress.</summary>
    public required IReadOnlyList<WatchEvent> Events { get; init; }

    /// <summary>
    /// The newest revision of this replica when the batch was made. It is far ahead of <see cref="Revision"/> while the
    /// watch is reading history.
    /// </summary>
    public Revision StoreRevision { get; init; }

    /// <summary>
    /// Whether these changes come from the history, because the watch began in the past or its reader has fallen
    /// behind.
    /// </summary>
    public bool IsCatchingUp { get; init; }

    /// <summary>
    /// Whether the batch has no events, and only reports that nothing has changed through <see cref="Revision"/>.
    /// </summary>
    public bool IsProgress => Events.Count == 0;
}
