namespace Loom.Administration;

/// <summary>The permissions of one role.</summary>
public sealed record AuthPermissions
{
    /// <summary>The revision of the store at the time of the call.</summary>
    public required Revision Revision { get; init; }

    /// <summary>One permission for each range of keys that the role was granted.</summary>
    public required IReadOnlyList<Permission> Permissions { get; init; }
}
