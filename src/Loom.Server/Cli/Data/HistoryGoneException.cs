namespace Loom.Server.Cli.Data;

/// <summary>Thrown when an <see cref="EventFeed"/> needs events that a compaction has removed.</summary>
internal sealed class HistoryGoneException(long needed, long compacted)
    : Exception($"the watch needs revision {needed}, and the history up to revision {compacted} is compacted")
{
    public long Compacted { get; } = compacted;
}
