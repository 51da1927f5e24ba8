namespace Loom.Raft.Proposals;

/// <summary>How a session classified an entry (P1).</summary>
internal enum ApplyVerdict : byte
{
    /// <summary>Applied now.</summary>
    Applied = 1,

    /// <summary>A repeat: the stored outcome of the first application.</summary>
    Deduplicated = 2,

    /// <summary>Refused: its session is unknown, so nothing of it was or will be applied after this index.</summary>
    SessionExpired = 3,

    /// <summary>Refused: below the session's floor. Its outcome was settled before.</summary>
    StaleSequence = 4,

    /// <summary>Refused: beyond the session's window.</summary>
    BeyondWindow = 5,
}
