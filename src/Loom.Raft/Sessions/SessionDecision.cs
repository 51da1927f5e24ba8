namespace Loom.Raft.Sessions;

/// <summary>Who opened a session: the waiter of the opening entry is found by it (P2).</summary>
internal readonly record struct SessionOwner(MemberId Member, ulong Incarnation, ulong Nonce);

/// <summary>What to do with a proposal of a session. Values go into the apply hash (S5): never renumber.</summary>
internal enum SessionVerdict : byte
{
    /// <summary>First time here: apply it, then <see cref="SessionTable.Record"/> its outcome.</summary>
    Apply = 1,

    /// <summary>Already applied: the outcome is in the decision; its reads are gone (P2).</summary>
    Repeat = 2,

    /// <summary>No such session: it ended, or never was. Never created by use (P1).</summary>
    SessionExpired = 3,

    /// <summary>Below the floor: settled long ago. Never a success (P1).</summary>
    StaleSequence = 4,

    /// <summary>Sequence ≥ floor + 1,024: the proposer broke its promise to wait (P1).</summary>
    BeyondWindow = 5,

    /// <summary>
    /// Decided earlier, but its outcome was not recorded yet: it stands in the same batch. Apply and record what was
    /// gathered, then decide again.
    /// </summary>
    Wait = 6,
}

/// <summary>Verdict and, for a repeat, the outcome of the first application.</summary>
internal readonly record struct SessionDecision(SessionVerdict Verdict, Outcome Outcome = default);
