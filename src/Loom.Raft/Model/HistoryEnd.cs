namespace Loom.Raft.Model;

/// <summary>
/// Announces that an observer is about to replace its state with that of another history, because its cluster was
/// restored or has lost committed entries (rule H3).
/// </summary>
/// <param name="Reason">The explanation that <see cref="Why"/> returns, a sentence without a final period.</param>
/// <param name="IsNewer">True if the observer's state has entries that the other history lacks.</param>
internal sealed record HistoryEnd(string Reason, bool IsNewer)
{
    /// <summary>
    /// The date until which an archive has the writes of the observer's cluster, in milliseconds since 1970, or 0.
    /// </summary>
    public long ArchivedUntil { get; init; }

    public static string Why(ulong old, ulong next) =>
        old == next
            ? $"The cluster {old:x} has lost entries that it had committed: its members run on older copies of their disks"
            : $"The cluster {old:x} was restored or recovered, and {next:x} takes its place";
}
