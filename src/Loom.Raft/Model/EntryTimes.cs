namespace Loom.Raft;

/// <summary>
/// When one entry passed one member. Times are nanoseconds of that member's monotonic clock. Never compare them with the
/// times of another member. A time is null if it has not come yet, or if the member has forgotten it.
/// </summary>
internal sealed record EntryTimes
{
    /// <summary>The member that appended the entry first: the leader of its term. None: not known here.</summary>
    public MemberId Leader { get; init; }

    /// <summary>When this member last found a leader, before it knew that the entry is committed.</summary>
    public long? LeaderFound { get; init; }

    /// <summary>The entry was in this member's log, in memory.</summary>
    public long? Appended { get; init; }

    /// <summary>The entry was flushed to this member's disk.</summary>
    public long? Durable { get; init; }

    /// <summary>This member knew that the entry is committed.</summary>
    public long? Committed { get; init; }

    /// <summary>Only on <see cref="Leader"/>: when it heard of each other member's flush, by the value of the id.</summary>
    public IReadOnlyDictionary<ulong, long> Acknowledged { get; init; } = new Dictionary<ulong, long>();

    /// <summary>Only on <see cref="Leader"/>: the holder of a read lease that delayed the commit, and when a quorum had it.</summary>
    public (MemberId Holder, long Since)? AwaitedHolder { get; init; }
}
