namespace Loom.Store.Model;

/// <summary>What a member knows of the archive in its place for backups. Members also send it to each other.</summary>
internal sealed record ArchiveStatus
{
    /// <summary>The lag from which the operator is warned, in seconds.</summary>
    public const double LateSeconds = 30;

    /// <summary>The folder or the URL.</summary>
    public string Place { get; init; } = "";

    /// <summary>Whether this member has a key file, with which it encrypts what it writes there.</summary>
    public bool IsEncrypted { get; init; }

    /// <summary>The name of the member that writes the archive, or null if none does.</summary>
    public string? Writer { get; init; }

    /// <summary>The earliest time from which the archive leads to the present, or null if it has no base yet.</summary>
    public DateTimeOffset? From { get; init; }

    /// <summary>The time until which the archive is complete, or null if that is not known.</summary>
    public DateTimeOffset? Until { get; init; }

    /// <summary>How many seconds back a restore would land, with the keys of this member.</summary>
    public double UnarchivedSeconds { get; init; }

    /// <summary>Why writing or a part of the upkeep fails, or null if all works.</summary>
    public string? Problem { get; init; }

    /// <summary>Whether writing fails because the archive has writes that the cluster lacks.</summary>
    public bool IsAhead { get; init; }

    /// <summary>What the storage has lost, or null if nothing is missing.</summary>
    public string? Damage { get; init; }

    /// <summary>The ids of this member's keys, of which the last encrypts, or null if it has not looked yet.</summary>
    public IReadOnlyList<string>? KeyIds { get; init; }

    /// <summary>The ids of the keys that a restore of the present needs, or null if there is no such restore.</summary>
    public IReadOnlyList<string>? NeededKeyIds { get; init; }

    /// <summary>The ids of the keys that any file of the archive needs, or null if that is not known.</summary>
    public IReadOnlyList<string>? StoredKeyIds { get; init; }

    /// <summary>How the keys of this member differ from those of the archive or of another member, or null.</summary>
    public string? KeyProblem { get; init; }

    /// <summary>Whether this member is the writer, and keeps up.</summary>
    public bool IsWriting { get; init; }

    /// <summary>The name of the writer's last piece. A member that finds this file shares the writer's place.</summary>
    public string? LastPiece { get; init; }

    /// <summary>Returns a sentence that says why new writes are not safe in the archive, or null if they are.</summary>
    public string? Warning()
    {
        string lag = $"The last {UnarchivedSeconds:0} s are not archived in {Place}.";
        return UnarchivedSeconds >= LateSeconds ? $"{lag} {Problem}".TrimEnd()
            : Problem is null ? null
            : $"Backups into {Place} fail. {Problem}";
    }
}
