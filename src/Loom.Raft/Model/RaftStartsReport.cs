using Loom.Raft.Model;

namespace Loom.Raft;

/// <summary>
/// The process starts that a data directory remembers: its own, and those of other members. Comparing these reports
/// shows which directory is an old copy.
/// </summary>
internal sealed record RaftStartsReport
{
    /// <summary>The last start of the member that owns the directory.</summary>
    public required RaftStart Last { get; init; }

    /// <summary>
    /// The random numbers of the processes of that member's earlier starts, the latest first. There are at most 63.
    /// </summary>
    public required IReadOnlyList<ulong> Earlier { get; init; }

    /// <summary>For each other member, the last start that this member has seen.</summary>
    public required IReadOnlyList<RaftStart> Met { get; init; }

    /// <summary>
    /// Returns whether <paramref name="start"/> is a start of the same member that this directory has never seen. If
    /// so, this directory is an old copy.
    /// </summary>
    public bool Lacks(RaftStart start)
    {
        ArgumentNullException.ThrowIfNull(start);
        if (start.Member != Last.Member || start.Incarnation != Last.Incarnation)
        {
            return false;
        }

        ulong? own =
            start.Number == Last.Number
                ? Last.Process
                : new StartCount((ulong)Last.Number, Earlier).ProcessOf((ulong)start.Number);
        return start.Number > Last.Number || (own is not null && own != start.Process);
    }
}
