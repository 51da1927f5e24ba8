namespace Loom.Raft;

/// <summary>What the state machine reports after it has applied one entry.</summary>
public struct ApplyResult
{
    /// <summary>
    /// The short outcome of the entry. It must be the same on every replica, and a retry of the write gets it again.
    /// </summary>
    public Outcome Outcome { get; set; }

    /// <summary>
    /// A 128-bit hash of the entry's changes and its outcome. It must be the same on every replica, because replicas
    /// compare it to find a wrong state. It must also be the same after a restart: a member that replays its log and
    /// gets another hash stops.
    /// </summary>
    public UInt128 Hash { get; set; }

    /// <summary>
    /// The full response for the caller on this replica. It is needed only if <see cref="CommittedEntry.WantsResult"/>
    /// is true, and is never replicated.
    /// </summary>
    public object? Result { get; set; }

    /// <summary>
    /// The number of keys that the entry looked at or changed. It only serves to find the entry that made a batch slow,
    /// and is no part of the outcome.
    /// </summary>
    public long Keys { get; set; }
}
