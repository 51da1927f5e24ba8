namespace Loom.Raft.Sessions;

/// <summary>
/// Says who opened a session. The process that waits for the opening entry recognizes its session by these values (rule
/// P2).
/// </summary>
internal readonly record struct SessionOwner(MemberId Member, ulong Incarnation, ulong Nonce);

/// <summary>
/// What the applier must do with a write, as the <see cref="SessionTable"/> decides. The numbers go into the apply hash
/// that replicas compare, so never change them (rule S5).
/// </summary>
internal enum SessionVerdict : byte
{
    /// <summary>The write is new. Apply it, and then pass its outcome to <see cref="SessionTable.Record"/>.</summary>
    Apply = 1,

    /// <summary>
    /// The write was applied before, so skip it. The decision has its outcome, but the values that it read were not
    /// kept (rule P2).
    /// </summary>
    Repeat = 2,

    /// <summary>
    /// The write is refused, because its session has ended or never existed. A write never creates a session (rule P1).
    /// </summary>
    SessionExpired = 3,

    /// <summary>
    /// The write is refused, because its sequence is below the session's floor and so was settled earlier. This is
    /// never reported as a success (rule P1).
    /// </summary>
    StaleSequence = 4,

    /// <summary>
    /// The write is refused, because its sequence is 1,024 or more above the floor. Its sender should have waited (rule
    /// P1).
    /// </summary>
    BeyondWindow = 5,

    /// <summary>
    /// The write is a retry of one in the same batch of entries, whose outcome is not recorded yet. Apply and record
    /// the writes gathered so far, and then decide again.
    /// </summary>
    Wait = 6,
}

/// <summary>
/// The verdict on a write. For a repeat, it also has the outcome that the write had when it was applied.
/// </summary>
internal readonly record struct SessionDecision(SessionVerdict Verdict, Outcome Outcome = default);
