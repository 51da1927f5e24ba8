namespace Loom.Administration;

/// <summary>The permissions of one role.</summary>
public sealed record AuthPermissions
{
    internal AuthPermissions(Revision revision, IReadOnlyList<Permission> permissions)
    {
        Revision = revision;
        Permissions = permissions;
    }

    /// <summary>The revision of the store at the time of the call.</summary>
    public Revision Revision { get; }

    /// <summary>One permission for each range of keys that the role was granted.</summary>
    public IReadOnlyList<Permission> Permissions { get; }
}
