namespace Loom.Raft;

/// <summary>Result of applying one entry.</summary>
public struct ApplyResult
{
    /// <summary>The replicated outcome.</summary>
    public Outcome Outcome { get; set; }

    /// <summary>128-bit hash of (write batch, outcome), the same on every replica.</summary>
    public UInt128 Hash { get; set; }

    /// <summary>
    /// The full response for the caller on this replica, if <see cref="CommittedEntry.WantsResult"/>; never replicated.
    /// </summary>
    public object? Result { get; set; }

    /// <summary>
    /// How many keys the machine looked at or changed for it. Only to find the entry that took long; no part of the
    /// outcome.
    /// </summary>
    public long Keys { get; set; }
}
