namespace Loom.Administration;

/// <summary>
/// Users, roles and tokens, as etcd's: a user has roles, a role has permissions on ranges of keys, and once
/// authentication is enabled every caller needs a token, and a role for what he does. Safe from any thread.
/// Cancelling a call stops the waiting, not the change.
/// </summary>
/// <remarks>
/// The process that embeds the store is no caller: what it calls on the store itself has every right, enabled or not.
/// <see cref="ILoomStore.As"/> gives a view that is checked.
/// <para>Durability: a change that returned is flushed on a majority of voters and applied here; it holds for
/// everything that comes after it in the log, on every member. Reads here are linearizable.</para>
/// <para>Only root may call what is here, once it is enabled, but for
/// <see cref="AuthenticateAsync(string, string, CancellationToken)"/>, one's own user and the roles that one
/// has.</para>
/// <para>Errors: <see cref="LoomException"/>; its <see cref="LoomException.Outcome"/> says what is known.</para>
/// Later versions may add members to this interface.
/// </remarks>
public interface ILoomAuth
{
    /// <summary>
    /// Whether authentication is enabled, and the auth revision, which counts changes of users and roles.
    /// </summary>
    ValueTask<AuthStatus> StatusAsync(CancellationToken cancellationToken = default);

    /// <summary>
    /// Enables authentication. It stays as it is where it is enabled already. Returns the store's revision, which no
    /// call here changes.
    /// </summary>
    /// <exception cref="LoomException">
    /// RootUserMissing, RootRoleMissing. InvalidRequest: a caller (<see cref="ILoomStore.As"/>) enables it while no
    /// user with the role root has a password, so that no caller could disable it; the embedding process may.
    /// </exception>
    ValueTask<Revision> EnableAsync(CancellationToken cancellationToken = default);

    /// <summary>Disables authentication: every caller may do everything. Users and roles stay; tokens end.</summary>
    ValueTask<Revision> DisableAsync(CancellationToken cancellationToken = default);

    /// <summary>
    /// A token for a user, to be shown with each call (<see cref="LoomIdentity.FromToken"/>), on any member. It ends when
    /// it was not used for <c>LoomOptions.AuthTokenTimeToLive</c>, or up to half as long again; when the user is
    /// deleted or gets another password, or authentication is disabled, everywhere; and perhaps on a member that
    /// restarts. Then authenticate again.
    /// </summary>
    /// <exception cref="LoomException">AuthNotEnabled, AuthenticationFailed, NoPasswordUser. Overloaded: too many
    /// passwords are being looked at.</exception>
    ValueTask<AuthToken> AuthenticateAsync(string user, string password, CancellationToken cancellationToken = default);

    /// <summary>As above, for a server in front of the store.</summary>
    /// <param name="user">The name.</param>
    /// <param name="password">The password.</param>
    /// <param name="origin">Where the caller comes from, such as its address. A password takes tens of milliseconds of
    /// a core: origins take turns, so that a flood of logins from one delays no other.</param>
    /// <param name="cancellationToken">The caller has left: its password is not looked at any more.</param>
    ValueTask<AuthToken> AuthenticateAsync(
        string user,
        string password,
        string origin,
        CancellationToken cancellationToken
    );

    /// <summary>Adds a user, without roles.</summary>
    /// <param name="name">At most 256 bytes of UTF-8.</param>
    /// <param name="password">At most 72 bytes of UTF-8; only its hash is kept. Null: no password will ever open
    /// it.</param>
    /// <param name="cancellationToken">Stops the waiting.</param>
    /// <exception cref="LoomException">UserNameEmpty, UserExists, AuthLimitExceeded.</exception>
    ValueTask<Revision> AddUserAsync(string name, string? password, CancellationToken cancellationToken = default);

    /// <summary>Deletes a user; its tokens end.</summary>
    /// <exception cref="LoomException">UserNotFound. InvalidAuthManagement: it is root, and authentication is
    /// enabled.</exception>
    ValueTask<Revision> DeleteUserAsync(string name, CancellationToken cancellationToken = default);

    /// <summary>Gives a user another password; its tokens end. One that was added without stays without.</summary>
    /// <exception cref="LoomException">UserNotFound.</exception>
    ValueTask<Revision> ChangePasswordAsync(
        string name,
        string password,
        CancellationToken cancellationToken = default
    );

    /// <summary>Gives a user a role. The role root, which may do everything, need not be made.</summary>
    /// <exception cref="LoomException">UserNotFound, RoleNotFound.</exception>
    ValueTask<Revision> GrantRoleAsync(string user, string role, CancellationToken cancellationToken = default);

    /// <summary>Takes a role from a user.</summary>
    /// <exception cref="LoomException">UserNotFound, RoleNotGranted. InvalidAuthManagement: it is root's role root, and
    /// authentication is enabled.</exception>
    ValueTask<Revision> RevokeRoleAsync(string user, string role, CancellationToken cancellationToken = default);

    /// <summary>The roles of a user, by name. Also for the user itself.</summary>
    /// <exception cref="LoomException">UserNotFound.</exception>
    ValueTask<AuthNames> GetUserAsync(string name, CancellationToken cancellationToken = default);

    /// <summary>All users, by name.</summary>
    ValueTask<AuthNames> ListUsersAsync(CancellationToken cancellationToken = default);

    /// <summary>Adds a role, without permissions.</summary>
    /// <exception cref="LoomException">RoleNameEmpty, RoleExists, AuthLimitExceeded.</exception>
    ValueTask<Revision> AddRoleAsync(string name, CancellationToken cancellationToken = default);

    /// <summary>Deletes a role; no user has it any more.</summary>
    /// <exception cref="LoomException">RoleNotFound. InvalidAuthManagement: it is root, and authentication is
    /// enabled.</exception>
    ValueTask<Revision> DeleteRoleAsync(string name, CancellationToken cancellationToken = default);

    /// <summary>Gives a role a permission, in place of the one that it has on exactly this range.</summary>
    /// <exception cref="LoomException">RoleNotFound, AuthLimitExceeded. InvalidAuthManagement: the range is
    /// empty.</exception>
    ValueTask<Revision> GrantPermissionAsync(
        string role,
        Permission permission,
        CancellationToken cancellationToken = default
    );

    /// <summary>Takes from a role the permission on exactly this range.</summary>
    /// <exception cref="LoomException">RoleNotFound, PermissionNotGranted.</exception>
    ValueTask<Revision> RevokePermissionAsync(
        string role,
        KeyRange range,
        CancellationToken cancellationToken = default
    );

    /// <summary>
    /// The permissions of a role, by range. (The role root permits everything without having any.) Users may ask for
    /// the roles that they have.
    /// </summary>
    /// <exception cref="LoomException">RoleNotFound.</exception>
    ValueTask<AuthPermissions> GetRoleAsync(string name, CancellationToken cancellationToken = default);

    /// <summary>All roles, by name.</summary>
    ValueTask<AuthNames> ListRolesAsync(CancellationToken cancellationToken = default);

    /// <summary>
    /// Refuses a caller of whom nothing is known, by what this replica has applied. For what a server gives to any user
    /// and the store does not check, such as <c>ILoomReplica.Status</c>.
    /// </summary>
    /// <returns>The user's name; null while authentication is not enabled, and for the embedding process.</returns>
    /// <exception cref="LoomException">AuthenticationRequired, InvalidToken. NotInitialized: this replica has no data yet,
    /// so it knows no users.</exception>
    ValueTask<string?> RequireUserAsync(CancellationToken cancellationToken = default);

    /// <summary>
    /// Refuses every caller but root, by what this replica has applied. It is for operations of a server that the store
    /// does not check.
    /// </summary>
    /// <exception cref="LoomException">AuthenticationRequired, InvalidToken, PermissionDenied.</exception>
    ValueTask RequireRootAsync(CancellationToken cancellationToken = default);
}
