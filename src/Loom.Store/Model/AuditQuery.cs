namespace Loom.Administration;

/// <summary>What to read of the audit feed. The default is all that this member keeps. No filter hides a gap.</summary>
public sealed record AuditQuery
{
    /// <summary>Begin behind the record with this <see cref="AuditRecord.Cursor"/>. Default null: at the start.</summary>
    public string? After { get; init; }

    /// <summary>Only what this member recorded at this time or later. Default: any time.</summary>
    public DateTimeOffset Since { get; init; }

    /// <summary>Only the changes that this user made. Default null: those of all callers.</summary>
    public string? User { get; init; }

    /// <summary>Only changes of keys that begin with this text in UTF-8, and only those keys. Default null: all changes.</summary>
    public string? Prefix { get; init; }

    /// <summary>Do not end at the newest record, but wait for more. Default false.</summary>
    public bool Follow { get; init; }

    /// <summary>
    /// Read what this member has, without a quorum. Default false: the feed holds every change that was acknowledged
    /// before the call.
    /// </summary>
    public bool Local { get; init; }
}
