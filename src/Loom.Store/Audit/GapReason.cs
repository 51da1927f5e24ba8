namespace Loom.Store.Audit;

/// <summary>
/// Why a member lacks a part of the audit feed. The first four values are stored on disk: never renumber.
/// </summary>
internal enum GapReason : byte
{
    None = 0,

    /// <summary>The member installed a snapshot from another member, and so never saw those entries.</summary>
    Snapshot = 1,

    /// <summary>
    /// The state was ahead of the feed at a start, because the feed was turned off or its files were lost.
    /// </summary>
    NotRecorded = 2,

    WriteFailed = 3,

    // The following values are not stored. A reader detects these gaps by itself.
    Retention,
    Damage,
    OtherCluster,
}
