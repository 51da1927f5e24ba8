namespace Loom.Raft;

/// <summary>One start of a member's process on its data directory.</summary>
internal sealed record RaftStart
{
    /// <summary>The id of the member that started.</summary>
    public MemberId Member { get; init; }

    /// <summary>
    /// The random number that identifies the member's data directory. A copy of the directory has the same number.
    /// </summary>
    public ulong Incarnation { get; init; }

    /// <summary>The sequence number of this start. The first start has number 1.</summary>
    public long Number { get; init; }

    /// <summary>The random number that the process drew for this start.</summary>
    public ulong Process { get; init; }
}
