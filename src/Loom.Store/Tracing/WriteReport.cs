namespace Loom.Administration;

/// <summary>
/// Where the time of one write went, and which members had it on their disks. Each duration was measured on one
/// machine, so the clocks of the members may differ. Spans and <c>loom why</c> show it.
/// </summary>
internal sealed record WriteReport
{
    /// <summary>The name of the member on which the write was made.</summary>
    public string Member { get; init; } = "";

    /// <summary>
    /// The kind of write, such as <c>put</c>, <c>delete</c>, <c>transaction</c> or <c>lease grant</c>.
    /// </summary>
    public string Operation { get; init; } = "";

    /// <summary>
    /// The first key that the write changes, cut to 256 bytes. It is empty if there is none, or if the caller may not
    /// see keys.
    /// </summary>
    public ReadOnlyMemory<byte> Key { get; init; }

    /// <summary>The size of the write in the replicated log, in bytes.</summary>
    public int Bytes { get; init; }

    /// <summary>When the write started, by the clock of the member that returned this report.</summary>
    public DateTimeOffset Began { get; init; }

    /// <summary>
    /// The time from the start of the write until <see cref="Member"/> had applied it, or until it failed.
    /// </summary>
    public TimeSpan Duration { get; init; }

    /// <summary>Why the caller got no response from the cluster, or null if it got one.</summary>
    public string? Failure { get; init; }

    /// <summary>
    /// The position of the write in the replicated log. It is 0 if the write failed, or if the member learned its
    /// outcome from a snapshot.
    /// </summary>
    public long Index { get; init; }

    /// <summary>
    /// The election term in which the write was appended to the log. It is 0 if <see cref="Index"/> is 0.
    /// </summary>
    public long Term { get; init; }

    /// <summary>The name of the leader that appended the write, or empty if it is not known.</summary>
    public string Leader { get; init; } = "";

    /// <summary>
    /// The parts of <see cref="Duration"/>, or null if they are not known, as for a write that failed.
    /// </summary>
    public WriteStages? Stages { get; init; }

    /// <summary>
    /// The timings of all members, in the order in which they had the write on disk. The list is empty if
    /// <see cref="Index"/> is 0.
    /// </summary>
    public IReadOnlyList<MemberWrite> Members { get; init; } = [];

    /// <summary>What took the most time.</summary>
    public WriteCause Cause { get; init; }

    /// <summary>
    /// The name of the member to examine for <see cref="Cause"/>, or empty if no single member is the cause.
    /// </summary>
    public string CauseMember { get; init; } = "";

    /// <summary>The cause as a sentence for people. Its words may change between versions.</summary>
    public string Explanation { get; init; } = "";

    /// <summary>What to do if this write was too slow, as text for people.</summary>
    public string Advice { get; init; } = "";

    /// <summary>
    /// The id of the distributed trace of the write as 32 hexadecimal digits, or null if it was not traced.
    /// </summary>
    public string? TraceId { get; init; }
}
