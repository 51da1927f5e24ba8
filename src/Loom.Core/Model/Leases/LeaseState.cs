namespace Loom;

/// <summary>Whether a lease exists, how much time it has left, and which keys it has.</summary>
public sealed record LeaseState
{
    /// <summary>The current revision.</summary>
    public required Revision Revision { get; init; }

    /// <summary>The lease's id.</summary>
    public required LeaseId Id { get; init; }

    /// <summary>Whether the lease exists. If not, its times are zero and it has no keys.</summary>
    public required bool Exists { get; init; }

    /// <summary>
    /// The time that the lease has left unless it is renewed, rounded down to whole seconds. At zero it may end at any
    /// moment. The time is exact on the leader. Another member may be off by a second, and after a change of leader by
    /// more.
    /// </summary>
    public TimeSpan Remaining { get; init; }

    /// <summary>The time that was granted, and that each renewal gives the lease again.</summary>
    public TimeSpan TimeToLive { get; init; }

    /// <summary>
    /// The keys that are deleted when the lease ends, in key order. The list is empty unless they were asked for.
    /// </summary>
    public IReadOnlyList<ReadOnlyMemory<byte>> Keys { get; init; } = [];
}
