namespace Loom.Raft;

/// <summary>One start of a member in its data directory.</summary>
internal sealed record RaftStart
{
    /// <summary>The member.</summary>
    public MemberId Member { get; init; }

    /// <summary>The random number of its directory. A copy of the directory has the same.</summary>
    public ulong Incarnation { get; init; }

    /// <summary>Which start it was; the first is 1.</summary>
    public long Number { get; init; }

    /// <summary>The random number of the process.</summary>
    public ulong Process { get; init; }
}
