using Loom.Store.Mvcc;

namespace Loom.Store.Repair;

/// <summary>A record that is not intact here, on its way through <see cref="RecordRepair"/>.</summary>
/// <param name="at">Which.</param>
/// <param name="place">File and offset, for the log.</param>
/// <param name="notedAt">When it was found, in milliseconds.</param>
internal sealed class DamagedRecord(RecordKey at, string place, long notedAt)
{
    private volatile DamageStage stage;

    public RecordKey At => at;

    public string Place => place;

    public long NotedAt { get; } = notedAt;

    /// <summary>Set last: a thread that reads it first also sees the copy or the stub.</summary>
    public DamageStage Stage
    {
        get => stage;
        set => stage = value;
    }

    /// <summary>Null: nothing is known of it beside its own bytes.</summary>
    public byte[]? Stub { get; set; }

    /// <summary>The user's key; null: not known yet.</summary>
    public byte[]? Key { get; set; }

    /// <summary>A good copy; empty: none yet.</summary>
    public ReadOnlyMemory<byte> Copy { get; set; }

    /// <summary>Where the copy came from, for the log.</summary>
    public string Source { get; set; } = "";

    /// <summary>When the members are asked again, in milliseconds.</summary>
    public long DueAt { get; set; } = notedAt;

    /// <summary>A reader waits for it, so it goes first.</summary>
    public bool IsAwaited { get; set; }

    /// <summary>Its page is to be given back. So it is stored anew, as a stub if it must be.</summary>
    public bool MustMove { get; set; }

    /// <summary>Every other member has said that it has no copy.</summary>
    public bool AllResponded { get; set; }

    /// <summary>A later write has replaced or deleted it.</summary>
    public bool IsHistory { get; set; }
}

internal enum DamageStage
{
    /// <summary>The members are being asked.</summary>
    Wanted,

    /// <summary>There is a good copy.</summary>
    Fetched,

    /// <summary>No member that responds has a copy. They are asked again and again.</summary>
    Lost,

    /// <summary>Compaction has dropped it.</summary>
    Needless,

    /// <summary>It was stored anew after its finder had read it, so it is not noted.</summary>
    Moved,
}
