namespace Loom.Raft;

/// <summary>The times at which one log entry reached each stage on one member.</summary>
/// <remarks>
/// Times are nanoseconds of that member's monotonic clock, so never compare them with the times of another member. A
/// time is null if the stage has not been reached yet, or if the member has forgotten it.
/// </remarks>
internal sealed record EntryTimes
{
    /// <summary>
    /// The leader of the entry's term, which appended the entry first. It is None if this member does not know it.
    /// </summary>
    public MemberId Leader { get; init; }

    /// <summary>When this member last found a new leader before it learned that the entry is committed.</summary>
    public long? LeaderFound { get; init; }

    /// <summary>When the entry was appended to this member's log in memory.</summary>
    public long? Appended { get; init; }

    /// <summary>When the entry was flushed to this member's disk.</summary>
    public long? Durable { get; init; }

    /// <summary>When this member learned that the entry is committed.</summary>
    public long? Committed { get; init; }

    /// <summary>
    /// When the leader learned that each other member had flushed the entry, by <see cref="MemberId.Value"/>. It is
    /// filled only on <see cref="Leader"/>.
    /// </summary>
    public IReadOnlyDictionary<ulong, long> Acknowledged { get; init; } = new Dictionary<ulong, long>();

    /// <summary>
    /// The holder of a read lease for which the commit had to wait, and the time at which a quorum already had the
    /// entry. It is set only on <see cref="Leader"/>.
    /// </summary>
    public (MemberId Holder, long Since)? AwaitedHolder { get; init; }
}
