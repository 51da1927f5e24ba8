namespace Loom.Store.State;

/// <summary>A user of the store.</summary>
/// <param name="Name">The user's name.</param>
/// <param name="PasswordHash">The hash of the password. If it is empty, no password is accepted.</param>
/// <param name="HasPassword">False if the user was created without a password, and so can never get one.</param>
/// <param name="CredentialsRevision">The auth revision at which the password was set. Tokens from before that are
/// invalid.</param>
/// <param name="Roles">The names of the user's roles, ascending and each once. A role need not exist, because the role
/// root works without being created.</param>
internal sealed record AuthUser(
    string Name,
    ReadOnlyMemory<byte> PasswordHash,
    bool HasPassword,
    long CredentialsRevision,
    IReadOnlyList<string> Roles
)
{
    public const string Root = "root";

    // This is computed at the first use, from the user's roles in the state that holds this object. A state in which
    // one of the roles has changed holds another object. Threads that race compute the same value.
    private PermissionRanges? ranges;

    /// <summary>True if the user has the role root, which may do everything.</summary>
    public bool IsRoot => HasRole(Root);

    public bool HasRole(string role)
    {
        foreach (string held in Roles)
        {
            if (string.Equals(held, role, StringComparison.Ordinal))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Returns the key ranges that the user's roles permit together.</summary>
    public PermissionRanges RangesIn(AuthState state)
    {
        PermissionRanges? known = Volatile.Read(ref ranges);
        if (known is null)
        {
            List<Permission> granted = [];
            foreach (string role in Roles)
            {
                granted.AddRange(state.FindRole(role)?.Permissions ?? []);
            }

            known = PermissionRanges.Of(granted);
            Volatile.Write(ref ranges, known);
        }

        return known;
    }

    /// <summary>
    /// Returns a copy of the user without the cached ranges, for a state in which one of its roles has changed.
    /// </summary>
    public AuthUser WithOtherRanges() => this with { ranges = null };
}

/// <summary>A role, which is a named set of permissions.</summary>
/// <param name="Name">The role's name.</param>
/// <param name="Permissions">The permissions, ascending by start and end. Each range occurs once.</param>
internal sealed record AuthRole(string Name, IReadOnlyList<Permission> Permissions);
