using Loom.Core.Model;

namespace Loom.Store.State;

/// <summary>
/// The users, the roles, and whether authentication is enabled. The object is immutable, so each change returns a new
/// one.
/// </summary>
/// <remarks>
/// It is part of the replicated state, so only entries replace it (rule T4), and checkpoints, snapshots and backups
/// include it. Invariants: users and roles ascend by name (ordinal), each occurs once, they stay within
/// <see cref="AuthLimits"/>, and every change of them raises <see cref="Revision"/>.
/// </remarks>
internal sealed class AuthState(bool isEnabled, long revision, long enabledRevision, AuthUser[] users, AuthRole[] roles)
{
    private int encodedBytes = -1;

    /// <summary>The state of a new store: no users, authentication disabled, and auth revision 1 as in etcd.</summary>
    public static AuthState Initial { get; } = new(false, 1, 0, [], []);

    /// <summary>True if callers must authenticate.</summary>
    public bool IsEnabled { get; } = isEnabled;

    /// <summary>
    /// The auth revision, which counts the changes. A caller's command names the one at which it was checked, and is
    /// checked again if that has moved.
    /// </summary>
    public long Revision { get; } = revision;

    /// <summary>
    /// The auth revision at which authentication was last enabled. Tokens from before that are invalid.
    /// </summary>
    public long EnabledRevision { get; } = enabledRevision;

    public IReadOnlyList<AuthUser> Users => users;

    public IReadOnlyList<AuthRole> Roles => roles;

    public int EncodedBytes
    {
        get
        {
            int known = Volatile.Read(ref encodedBytes);
            if (known < 0)
            {
                known = AuthStateCodec.Size(this);
                Volatile.Write(ref encodedBytes, known);
            }

            return known;
        }
    }

    /// <summary>
    /// True if the numbers of users and roles, and their encoded size, are within <see cref="AuthLimits"/>.
    /// </summary>
    public bool IsWithinLimits =>
        users.Length <= AuthLimits.MaxUsers
        && roles.Length <= AuthLimits.MaxRoles
        && EncodedBytes <= AuthLimits.MaxBytes;

    public AuthUser? FindUser(string name) =>
        Position(users, static user => user.Name, name, out int at) ? users[at] : null;

    public AuthRole? FindRole(string name) =>
        Position(roles, static role => role.Name, name, out int at) ? roles[at] : null;

    /// <summary>Returns the state with authentication enabled. As in etcd, that adds no auth revision.</summary>
    public AuthState Enabled() => new(true, Revision, Revision, users, roles);

    public AuthState Disabled() => new(false, Revision + 1, EnabledRevision, users, roles);

    /// <summary>Returns the state with this user added, or replacing the user of the same name.</summary>
    public AuthState With(AuthUser user) =>
        new(IsEnabled, Revision + 1, EnabledRevision, Set(users, static one => one.Name, user), roles);

    public AuthState WithoutUser(string name) =>
        new(IsEnabled, Revision + 1, EnabledRevision, [.. users.Where(user => user.Name != name)], roles);

    /// <summary>Returns the state with this role added, or replacing the role of the same name.</summary>
    public AuthState With(AuthRole role) =>
        new(
            IsEnabled,
            Revision + 1,
            EnabledRevision,
            [.. users.Select(user => user.HasRole(role.Name) ? user.WithOtherRanges() : user)],
            Set(roles, static one => one.Name, role)
        );

    /// <summary>Returns the state without a role, which is also taken from every user.</summary>
    public AuthState WithoutRole(string name) =>
        new(
            IsEnabled,
            Revision + 1,
            EnabledRevision,
            [
                .. users.Select(user =>
                    user.HasRole(name)
                        ? user.WithOtherRanges() with
                        {
                            Roles = [.. user.Roles.Where(role => role != name)],
                        }
                        : user
                ),
            ],
            [.. roles.Where(role => role.Name != name)]
        );

    /// <summary>
    /// Returns the state with the users and roles of an import, which replace those of the same names. Authentication
    /// is enabled if it is in either. There is one exception: if only this cluster has it enabled, its root is not
    /// replaced.
    /// </summary>
    public AuthState Join(AuthState imported)
    {
        long next = Math.Max(Revision, imported.Revision) + 1;
        IEnumerable<AuthUser> added = imported
            .Users.Where(user => user.Name != AuthUser.Root || imported.IsEnabled || !IsEnabled)
            .Select(user => user with { CredentialsRevision = next });
        return new(
            IsEnabled || imported.IsEnabled,
            next,
            imported.IsEnabled && !IsEnabled ? next : EnabledRevision,
            Sorted(added.Concat(users).Select(user => user.WithOtherRanges()), static user => user.Name),
            Sorted(imported.Roles.Concat(roles), static role => role.Name)
        );

        static T[] Sorted<T>(IEnumerable<T> all, Func<T, string> name) =>
            [.. all.DistinctBy(name, StringComparer.Ordinal).OrderBy(name, StringComparer.Ordinal)];
    }

    public byte[] Encode() => AuthStateCodec.Encode(this);

    private static T[] Set<T>(T[] all, Func<T, string> name, T one) =>
        Position(all, name, name(one), out int at)
            ? [.. all[..at], one, .. all[(at + 1)..]]
            : [.. all[..at], one, .. all[at..]];

    private static bool Position<T>(T[] all, Func<T, string> name, string wanted, out int at)
    {
        int high = all.Length;
        at = 0;
        while (at < high)
        {
            int middle = (at + high) / 2;
            int order = string.CompareOrdinal(name(all[middle]), wanted);
            if (order == 0)
            {
                at = middle;
                return true;
            }

            if (order < 0)
            {
                at = middle + 1;
            }
            else
            {
                high = middle;
            }
        }

        return false;
    }
}
