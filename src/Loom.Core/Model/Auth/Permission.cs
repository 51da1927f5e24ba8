namespace Loom.Administration;

/// <summary>
/// The right to read or write a range of keys. Give it to a role with <see cref="ILoomAuth.GrantPermissionAsync"/>.
/// </summary>
public sealed record Permission
{
    /// <summary>
    /// Describes a permission, such as <c>new Permission(PermissionKind.Read, KeyRange.Prefix("team/"))</c>.
    /// </summary>
    public Permission(PermissionKind kind, KeyRange range)
    {
        Kind = kind;
        Range = range;
    }

    /// <summary>Whether the keys may be read, written, or both.</summary>
    public PermissionKind Kind { get; init; }

    /// <summary>The keys to which the permission applies. An empty range cannot be granted.</summary>
    public KeyRange Range { get; init; }
}
