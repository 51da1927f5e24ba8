using Loom.Store.Mvcc;

namespace Loom.Store.Repair;

/// <summary>Tracks one damaged record while <see cref="RecordRepair"/> repairs it.</summary>
/// <param name="at">The position of the record.</param>
/// <param name="place">The record's file and offset, for log messages.</param>
/// <param name="notedAt">The time at which the damage was found, in milliseconds.</param>
internal sealed class DamagedRecord(RecordKey at, string place, long notedAt)
{
    private volatile DamageStage stage;

    public RecordKey At => at;

    public string Place => place;

    public long NotedAt { get; } = notedAt;

    /// <summary>
    /// How far the repair has come. It is set last, so a thread that reads it first also sees the matching copy or
    /// stub.
    /// </summary>
    public DamageStage Stage
    {
        get => stage;
        set => stage = value;
    }

    /// <summary>
    /// All of the damaged record but its value, or null if nothing is known about it apart from its damaged bytes.
    /// </summary>
    public byte[]? Stub { get; set; }

    /// <summary>The user's key, or null if it is not known yet.</summary>
    public byte[]? Key { get; set; }

    /// <summary>A good copy of the record. It is empty until one is found.</summary>
    public ReadOnlyMemory<byte> Copy { get; set; }

    /// <summary>Where the good copy of this damaged record came from, for log messages.</summary>
    public string Source { get; set; } = "";

    /// <summary>The time at which the other members are asked for a copy again, in milliseconds.</summary>
    public long DueAt { get; set; } = notedAt;

    /// <summary>Whether a reader is waiting for the record, which is then fetched before the others.</summary>
    public bool IsAwaited { get; set; }

    /// <summary>
    /// Whether the disk space in which this damaged record lies is about to be reclaimed, after a wait for its repair
    /// has run out. The record must then be appended again, without its value if there is no good copy.
    /// </summary>
    public bool MustMove { get; set; }

    /// <summary>Whether every other member has responded that it has no copy.</summary>
    public bool AllResponded { get; set; }

    /// <summary>Whether a later write has replaced or deleted this version of its key.</summary>
    public bool IsHistory { get; set; }
}

/// <summary>The stages in the repair of a <see cref="DamagedRecord"/>.</summary>
internal enum DamageStage
{
    /// <summary>The other members are being asked for a copy.</summary>
    Wanted,

    /// <summary>A good copy was found, and waits to be written.</summary>
    Fetched,

    /// <summary>No responding member has a copy. The members are asked again at intervals.</summary>
    Lost,

    /// <summary>A compaction has dropped the record, so it needs no repair.</summary>
    Needless,

    /// <summary>
    /// The record was appended again after the damaged bytes were read, so it is not queued for repair.
    /// </summary>
    Moved,
}
