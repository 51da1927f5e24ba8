namespace Loom.Administration;

/// <summary>
/// Selects the records that <see cref="ILoomDiagnostics.ReadAuditAsync"/> returns. By default these are all that the
/// member keeps. Records that report a gap pass every filter.
/// </summary>
public sealed record AuditQuery
{
    /// <summary>
    /// Resumes after the record with this <see cref="AuditRecord.Cursor"/>. By default the reading starts at the oldest
    /// record.
    /// </summary>
    public string? AfterCursor { get; init; }

    /// <summary>
    /// Selects the changes that this member recorded at this time or later. By default there is no limit.
    /// </summary>
    public DateTimeOffset Since { get; init; }

    /// <summary>Selects the changes that this user made. By default the changes of all callers are returned.</summary>
    public string? User { get; init; }

    /// <summary>
    /// Selects the changes of keys that start with this text, and leaves other keys out of their records. By default
    /// all changes are returned.
    /// </summary>
    public string? KeyPrefix { get; init; }

    /// <summary>
    /// Whether the reading waits for new records instead of ending at the newest one, as <c>tail -f</c> does. The
    /// default is false.
    /// </summary>
    public bool Follow { get; init; }

    /// <summary>
    /// Whether to read what this member has without asking a quorum, so that the newest changes may be missing. By
    /// default the reading includes every change that was acknowledged before the call.
    /// </summary>
    public bool LocalOnly { get; init; }
}
