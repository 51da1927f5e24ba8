namespace Loom.Raft.Consensus;

internal enum RaftRole : byte
{
    Follower,
    PreCandidate,
    Candidate,
    Leader,
}

/// <summary>
/// The reason why a proposal was not appended. A refused attempt is in no log, so it is certain never to be applied
/// (rule P3).
/// </summary>
internal enum ProposalRefusal : byte
{
    None,
    NotLeader,
    Overloaded,
    Transferring,
    Invalid,
}

/// <summary>
/// The answer to one proposal: the index and term of its new entry, or the reason why it was refused.
/// </summary>
internal readonly record struct ProposalResponse(ulong Tag, ProposalRefusal Refusal, long Index, long Term);

/// <summary>The answer to a request for a read index.</summary>
/// <param name="RequestId">The id of the request.</param>
/// <param name="Index">The index that this member must have applied before it serves the read, or
/// <see cref="Refused"/>.</param>
internal readonly record struct ReadResponse(ulong RequestId, long Index)
{
    /// <summary>
    /// There is no read index, because no leader is known, or the leader has changed or is overloaded. Ask again.
    /// </summary>
    public const long Refused = -1;
}

/// <summary>
/// What one step of the core asks its driver to do. The core owns the object, and its next step overwrites it.
/// </summary>
/// <remarks>
/// It holds only what leaves the core. Entries, the term and the vote have already been written to the
/// <see cref="IRaftLog"/>, in order.
/// </remarks>
internal sealed class Output
{
    /// <summary>
    /// The messages to send at once, such as pre-votes, appends and heartbeats. They promise nothing, so they need no
    /// flush (rule L8).
    /// </summary>
    public List<Message> Now { get; } = [];

    /// <summary>
    /// The messages to send once all that was written to the log so far is flushed (rule L8). They are requests for
    /// votes, responses to those and to appends, and most other messages of a term that is not on disk yet. The driver
    /// drops a message whose term is over when the flush completes.
    /// </summary>
    public List<Message> AfterFlush { get; } = [];

    public List<ProposalResponse> Proposals { get; } = [];

    public List<ReadResponse> Reads { get; } = [];

    /// <summary>
    /// Whether the leader has appended the configuration of a <see cref="ProposeConfiguration"/> event. It is null
    /// after any other event.
    /// </summary>
    public bool? ConfigurationAccepted { get; set; }

    /// <summary>
    /// Whether the log now starts at the snapshot of an <see cref="InstallSnapshot"/> event. It is false if that
    /// snapshot is not needed here, and null after any other event.
    /// </summary>
    public bool? SnapshotAccepted { get; set; }

    /// <summary>
    /// The index that a snapshot must reach at least, if the leader no longer has the entries that this member lacks
    /// (rule S4). It is 0 if none is needed. Every step sets it.
    /// </summary>
    public long SnapshotNeeded { get; set; }

    /// <summary>The time by which the core must get a <see cref="Wake"/> event, in ns of the monotonic clock.</summary>
    public long NextDeadline { get; set; }

    /// <summary>
    /// True if the role, the term or the leader has changed in this step, or a transfer of leadership was given up.
    /// </summary>
    public bool StateChanged { get; set; }

    public void Clear()
    {
        Now.Clear();
        AfterFlush.Clear();
        Proposals.Clear();
        Reads.Clear();
        ConfigurationAccepted = null;
        SnapshotAccepted = null;
        StateChanged = false;
    }
}
