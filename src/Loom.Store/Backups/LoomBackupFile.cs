namespace Loom.Administration;

/// <summary>A backup in a folder or another storage, as its name and its first bytes describe it. It was not verified.</summary>
public sealed record LoomBackupFile
{
    /// <summary>The path of the file, or its URL.</summary>
    public required string Path { get; init; }

    /// <summary>Its name in the folder or storage.</summary>
    public string Name { get; init; } = "";

    /// <summary>Its length.</summary>
    public required long SizeBytes { get; init; }

    /// <summary>When a scheduled backup began. For another backup, when the file was last written.</summary>
    public required DateTimeOffset Time { get; init; }

    /// <summary>The member that wrote it; null: the file has not the name of a scheduled backup.</summary>
    public string? MemberName { get; init; }

    /// <summary>The cluster that it is of; null: its name does not tell, and it is encrypted or damaged.</summary>
    public ulong? ClusterId { get; init; }

    /// <summary>The revision of its state; null as for <see cref="ClusterId"/>.</summary>
    public Revision? Revision { get; init; }

    /// <summary>Its live keys; null as for <see cref="ClusterId"/>.</summary>
    public long? KeyCount { get; init; }

    /// <summary>The key that encrypts it (<see cref="LoomBackupKeys.Ids"/>); null: it names no key.</summary>
    public string? EncryptionKeyId { get; init; }
}
