using Loom.Store.Model;

namespace Loom.Store.State;

/// <summary>
/// Users, roles and whether they count: a value of the replicated state, changed by entries alone (T4), kept with it in
/// checkpoints, snapshots and backups. Never changed itself: a change is another one.
/// Invariant: users and roles ascend by name (ordinal), each once, within <see cref="AuthLimits"/>;
/// <see cref="Revision"/> grows with every change of them.
/// </summary>
internal sealed class AuthState(bool isEnabled, long revision, long enabledRevision, AuthUser[] users, AuthRole[] roles)
{
    private int encodedBytes = -1;

    /// <summary>No users, and authentication is disabled. Revision 1, as in etcd.</summary>
    public static AuthState Initial { get; } = new(false, 1, 0, [], []);

    /// <summary>Callers are asked who they are.</summary>
    public bool IsEnabled { get; } = isEnabled;

    /// <summary>
    /// Counts changes. A caller's command names the one at which it was checked; at another one it is checked again.
    /// </summary>
    public long Revision { get; } = revision;

    /// <summary>The revision at which it was enabled last: tokens of before are none any more.</summary>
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

    /// <summary>No more than may be.</summary>
    public bool IsWithinLimits =>
        users.Length <= AuthLimits.MaxUsers
        && roles.Length <= AuthLimits.MaxRoles
        && EncodedBytes <= AuthLimits.MaxBytes;

    public AuthUser? FindUser(string name) =>
        Position(users, static user => user.Name, name, out int at) ? users[at] : null;

    public AuthRole? FindRole(string name) =>
        Position(roles, static role => role.Name, name, out int at) ? roles[at] : null;

    /// <summary>It counts from now on. Adds no revision, as in etcd.</summary>
    public AuthState Enabled() => new(true, Revision, Revision, users, roles);

    public AuthState Disabled() => new(false, Revision + 1, EnabledRevision, users, roles);

    /// <summary>With this user in place of the one of its name, or as a new one.</summary>
    public AuthState With(AuthUser user) =>
        new(IsEnabled, Revision + 1, EnabledRevision, Set(users, static one => one.Name, user), roles);

    public AuthState WithoutUser(string name) =>
        new(IsEnabled, Revision + 1, EnabledRevision, [.. users.Where(user => user.Name != name)], roles);

    /// <summary>With this role in place of the one of its name, or as a new one.</summary>
    public AuthState With(AuthRole role) =>
        new(
            IsEnabled,
            Revision + 1,
            EnabledRevision,
            [.. users.Select(user => user.HasRole(role.Name) ? user.WithOtherRanges() : user)],
            Set(roles, static one => one.Name, role)
        );

    /// <summary>Without the role; no user has it any more.</summary>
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
    /// With the users and roles of an import, which replace those of the same names. Authentication is enabled if it is
    /// in either. Only a root that guards this cluster is not replaced by one that guarded nothing.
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

            (at, high) = order < 0 ? (middle + 1, high) : (at, middle);
        }

        return false;
    }
}
