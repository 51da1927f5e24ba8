using Loom.Raft.Model;

namespace Loom.Raft;

/// <summary>
/// The starts that a data directory remembers: its own, and those of other members. They show which directory is an old
/// copy.
/// </summary>
internal sealed record RaftStartsReport
{
    /// <summary>Its own last start.</summary>
    public required RaftStart Last { get; init; }

    /// <summary>The processes of its starts before that, the latest first; 63 at most.</summary>
    public required IReadOnlyList<ulong> Earlier { get; init; }

    /// <summary>Of each other member, the last start that this one has met.</summary>
    public required IReadOnlyList<RaftStart> Met { get; init; }

    /// <summary>Whether this is a start of the same member that the directory never had. Then it is an old copy.</summary>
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
