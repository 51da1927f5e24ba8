namespace Loom.Raft.Model;

/// <summary>An observer is about to replace its state by one of another history (H3).</summary>
/// <param name="Reason">A sentence without its point, as <see cref="Why"/> gives it.</param>
/// <param name="IsNewer">The state here has entries that the other history lacks.</param>
internal sealed record HistoryEnd(string Reason, bool IsNewer)
{
    public static string Why(ulong old, ulong next) =>
        old == next
            ? $"The cluster {old:x} has lost entries that it had committed: its members run on older copies of their disks"
            : $"The cluster {old:x} was restored or recovered, and {next:x} takes its place";
}
