namespace Loom.Administration;

/// <summary>
/// Manages users, roles and logins, with the role-based access control of etcd. A user has roles, and a role has
/// permissions on ranges of keys. Once authentication is enabled, each caller needs a login and a role that permits its
/// call. Get it from <see cref="ILoomStore.Auth"/>.
/// </summary>
/// <remarks>The process that embeds the store always has every right. To check the rights of its own callers, it makes
/// their calls through <see cref="ILoomStore.As"/>.
/// <para>Once authentication is enabled, only root may make the calls here. Other users may log in, and read their own
/// roles and the permissions of those roles.</para>
/// <para>A change is as durable as any write, and reads are linearizable. Cancelling a call stops the waiting, but the
/// change may still take effect. After a failure, <see cref="LoomException.Outcome"/> says what is known.</para>
/// <para>Only Loom implements this interface. In tests, use the package Loom.Testing.</para></remarks>
public interface ILoomAuth
{
    /// <summary>Returns whether authentication is enabled.</summary>
    Task<AuthStatus> GetStatusAsync(CancellationToken cancellationToken = default);

    /// <summary>
    /// Enables authentication for the whole cluster. First add a user "root" with the role "root". If authentication is
    /// already enabled, nothing changes.
    /// </summary>
    /// <returns>The current revision of the store, which changes of users and roles do not raise.</returns>
    /// <exception cref="LoomException">RootUserMissing or RootRoleMissing. InvalidRequest: no user with the role root
    /// has a password, so no caller could disable authentication again. The embedding process may enable it
    /// anyway.</exception>
    Task<Revision> EnableAsync(CancellationToken cancellationToken = default);

    /// <summary>
    /// Disables authentication, so that every caller may do everything. Users and roles are kept, and all tokens become
    /// invalid.
    /// </summary>
    /// <returns>The current revision of the store, which changes of users and roles do not raise.</returns>
    Task<Revision> DisableAsync(CancellationToken cancellationToken = default);

    /// <summary>
    /// Logs a user in, and returns a token that is valid on every member. Pass its text to
    /// <see cref="LoomIdentity.FromToken"/>.
    /// </summary>
    /// <remarks>The token expires when it has not been used for <c>LoomOptions.AuthTokenTimeToLive</c>, or up to half
    /// as long again. It also becomes invalid when the user is deleted or gets a new password, or authentication is
    /// disabled. A member that restarts may forget it. In each case, log in again.</remarks>
    /// <exception cref="LoomException">AuthNotEnabled, AuthenticationFailed or NoPasswordUser. Overloaded: too many
    /// logins are being checked.</exception>
    Task<AuthToken> AuthenticateAsync(string user, string password, CancellationToken cancellationToken = default);

    /// <summary>Adds a user without roles.</summary>
    /// <param name="name">The name of the user, at most 256 bytes of UTF-8.</param>
    /// <param name="password">At most 72 bytes of UTF-8, of which only a hash is stored. Pass null or an empty text for a
    /// user who can never log in with a password, such as one who has a client certificate.</param>
    /// <param name="cancellationToken">Stops the waiting. The change may still take effect.</param>
    /// <returns>The current revision of the store, which changes of users and roles do not raise.</returns>
    /// <exception cref="LoomException">UserNameEmpty, UserExists or AuthLimitExceeded.</exception>
    Task<Revision> AddUserAsync(string name, string? password, CancellationToken cancellationToken = default);

    /// <summary>Deletes a user, whose tokens become invalid.</summary>
    /// <returns>The current revision of the store, which changes of users and roles do not raise.</returns>
    /// <exception cref="LoomException">UserNotFound. InvalidAuthManagement: the user is root, and authentication is
    /// enabled.</exception>
    Task<Revision> DeleteUserAsync(string name, CancellationToken cancellationToken = default);

    /// <summary>
    /// Sets the password of a user, whose tokens become invalid. A user who was added without a password still cannot
    /// log in with one.
    /// </summary>
    /// <returns>The current revision of the store, which changes of users and roles do not raise.</returns>
    /// <exception cref="LoomException">UserNotFound.</exception>
    Task<Revision> ChangePasswordAsync(string name, string password, CancellationToken cancellationToken = default);

    /// <summary>Gives a user a role. The role "root", which permits everything, need not be added first.</summary>
    /// <returns>The current revision of the store, which changes of users and roles do not raise.</returns>
    /// <exception cref="LoomException">UserNotFound or RoleNotFound.</exception>
    Task<Revision> GrantRoleAsync(string user, string role, CancellationToken cancellationToken = default);

    /// <summary>Takes a role away from a user.</summary>
    /// <returns>The current revision of the store, which changes of users and roles do not raise.</returns>
    /// <exception cref="LoomException">UserNotFound or RoleNotGranted. InvalidAuthManagement: the user root cannot lose
    /// the role root while authentication is enabled.</exception>
    Task<Revision> RevokeRoleAsync(string user, string role, CancellationToken cancellationToken = default);

    /// <summary>Returns the names of the roles of a user. Users may ask for their own roles.</summary>
    /// <exception cref="LoomException">UserNotFound.</exception>
    Task<AuthNames> GetUserRolesAsync(string name, CancellationToken cancellationToken = default);

    /// <summary>Returns the names of all users.</summary>
    Task<AuthNames> ListUsersAsync(CancellationToken cancellationToken = default);

    /// <summary>Adds a role without permissions.</summary>
    /// <returns>The current revision of the store, which changes of users and roles do not raise.</returns>
    /// <exception cref="LoomException">RoleNameEmpty, RoleExists or AuthLimitExceeded.</exception>
    Task<Revision> AddRoleAsync(string name, CancellationToken cancellationToken = default);

    /// <summary>Deletes a role, and takes it away from all users.</summary>
    /// <returns>The current revision of the store, which changes of users and roles do not raise.</returns>
    /// <exception cref="LoomException">RoleNotFound. InvalidAuthManagement: the role is root, and authentication is
    /// enabled.</exception>
    Task<Revision> DeleteRoleAsync(string name, CancellationToken cancellationToken = default);

    /// <summary>
    /// Gives a role a permission. It replaces a permission that the role has on exactly the same range.
    /// </summary>
    /// <returns>The current revision of the store, which changes of users and roles do not raise.</returns>
    /// <exception cref="LoomException">RoleNotFound or AuthLimitExceeded. InvalidAuthManagement: the range is
    /// empty.</exception>
    Task<Revision> GrantPermissionAsync(
        string role,
        Permission permission,
        CancellationToken cancellationToken = default
    );

    /// <summary>
    /// Takes away the permission that a role has on exactly this range. Permissions on overlapping ranges stay.
    /// </summary>
    /// <returns>The current revision of the store, which changes of users and roles do not raise.</returns>
    /// <exception cref="LoomException">RoleNotFound or PermissionNotGranted.</exception>
    Task<Revision> RevokePermissionAsync(string role, KeyRange range, CancellationToken cancellationToken = default);

    /// <summary>
    /// Returns the permissions of a role. The role root permits everything without having any. Users may ask about the
    /// roles that they have.
    /// </summary>
    /// <exception cref="LoomException">RoleNotFound.</exception>
    Task<AuthPermissions> GetRolePermissionsAsync(string name, CancellationToken cancellationToken = default);

    /// <summary>Returns the names of all roles.</summary>
    Task<AuthNames> ListRolesAsync(CancellationToken cancellationToken = default);

    /// <summary>
    /// Throws unless the caller is a known user, by the data that this replica has applied. Use it on a store from
    /// <see cref="ILoomStore.As"/> to guard what Loom does not check itself, such as <c>ILoomReplica.Status</c>.
    /// </summary>
    /// <returns>The name of the user. It is null while authentication is disabled, and for the embedding
    /// process.</returns>
    /// <exception cref="LoomException">AuthenticationRequired or InvalidToken. NotInitialized: this replica has no data
    /// yet, so it knows no users.</exception>
    Task<string?> RequireUserAsync(CancellationToken cancellationToken = default);

    /// <summary>
    /// Throws unless the caller has the role root, by the data that this replica has applied. Use it on a store from
    /// <see cref="ILoomStore.As"/> to guard administrative endpoints of your own. While authentication is disabled,
    /// every caller passes.
    /// </summary>
    /// <exception cref="LoomException">AuthenticationRequired, InvalidToken or PermissionDenied.</exception>
    Task RequireRootAsync(CancellationToken cancellationToken = default);

    /// <summary>Logs in on behalf of a remote caller, for Loom's own server.</summary>
    /// <param name="user">The name of the user.</param>
    /// <param name="password">The password of the user.</param>
    /// <param name="origin">Where the caller comes from, such as its address. Checking a password takes tens of
    /// milliseconds of a core, so origins take turns, and a flood of logins from one delays no other.</param>
    /// <param name="cancellationToken">Signals that the caller has left, so that its password is no longer
    /// checked.</param>
    internal Task<AuthToken> AuthenticateAsync(
        string user,
        string password,
        string origin,
        CancellationToken cancellationToken
    );
}
