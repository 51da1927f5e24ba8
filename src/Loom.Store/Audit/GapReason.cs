namespace Loom.Store.Audit;

/// <summary>Why a member lacks a part of the feed. The first four values are on disk: never renumber.</summary>
internal enum GapReason : byte
{
    None = 0,

    /// <summary>The member took the state of another member, and never saw those entries.</summary>
    Snapshot = 1,

    /// <summary>The state was ahead of the feed at a start: the feed was off, or its files were lost.</summary>
    NotRecorded = 2,

    WriteFailed = 3,

    // A reader finds these by itself.
    Retention,
    Damage,
    OtherCluster,
}
