namespace Loom.Core.Model;

/// <summary>
/// The limits on users and roles. All users and roles are in every checkpoint and snapshot, in one piece. Each
/// change also copies one of the lists.
/// </summary>
internal static class AuthLimits
{
    public const int MaxUsers = 10_000;

    public const int MaxRoles = 10_000;

    /// <summary>The maximum number of roles of one user.</summary>
    public const int MaxRolesOfUser = 1_000;

    /// <summary>The maximum number of permissions of one role.</summary>
    public const int MaxPermissions = 1_000;

    /// <summary>The maximum length of the name of a user or a role, in bytes of UTF-8.</summary>
    public const int MaxNameBytes = 256;

    /// <summary>The maximum length of a password's hash, in bytes. A hash of bcrypt has 60.</summary>
    public const int MaxHashBytes = 128;

    /// <summary>The maximum encoded size of all users, roles and permissions together, in bytes.</summary>
    public const int MaxBytes = 8 << 20;
}
