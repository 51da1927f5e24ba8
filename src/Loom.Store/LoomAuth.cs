using System.Security.Cryptography;
using Loom.Core.Model;
using Loom.Raft;
using Loom.Store.Access;
using Loom.Store.Apply;
using Loom.Store.Commands;
using Loom.Store.State;

namespace Loom.Administration;

/// <summary>Implements <see cref="ILoomAuth"/> for one caller.</summary>
internal sealed class LoomAuth(CallerAccess access) : ILoomAuth
{
    private const int MaxTries = 8;
    private const string Letters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";
    private const int SecretLetters = 16;

    private LoomStateMachine Machine => access.Replica.Machine;

    private PasswordHashes Passwords => access.Passwords;

    /// <summary>
    /// The auth revision of this replica's own state, or 0 while authentication is disabled. A password that is wrong
    /// stays wrong for as long as this number stays the same.
    /// </summary>
    public long LocalRevision => Machine.Current.Auth.State is { IsEnabled: true } auth ? auth.Revision : 0;

    /// <summary>Waits until this replica has each change of users that was acknowledged before the call.</summary>
    public ValueTask CatchUpAsync(CancellationToken cancellationToken) => access.BarrierAsync(cancellationToken);

    public async Task<AuthStatus> GetStatusAsync(CancellationToken cancellationToken = default)
    {
        (AuthState auth, Revision revision) = await ReadAsync(static (_, user) => user.IsRoot, cancellationToken)
            .ConfigureAwait(false);
        return new AuthStatus
        {
            Revision = revision,
            IsEnabled = auth.IsEnabled,
            AuthRevision = auth.Revision,
        };
    }

    public async Task<Revision> EnableAsync(CancellationToken cancellationToken = default)
    {
        if (!access.Trusts)
        {
            await access.WaitAsync(ReadConsistency.Linearizable, cancellationToken).ConfigureAwait(false);
            if (!access.IsVouchedFor)
            {
                RequireWayBack(access.Auth.State);
            }
        }

        return await ChangeAsync(new AuthSwitchCommand(Enables: true), cancellationToken).ConfigureAwait(false);
    }

    public Task<Revision> DisableAsync(CancellationToken cancellationToken = default) =>
        ChangeAsync(new AuthSwitchCommand(Enables: false), cancellationToken);

    public Task<AuthToken> AuthenticateAsync(
        string user,
        string password,
        CancellationToken cancellationToken = default
    ) => AuthenticateAsync(user, password, "", cancellationToken);

    public async Task<AuthToken> AuthenticateAsync(
        string user,
        string password,
        string origin,
        CancellationToken cancellationToken
    )
    {
        ArgumentNullException.ThrowIfNull(user);
        ArgumentNullException.ThrowIfNull(password);
        ArgumentNullException.ThrowIfNull(origin);
        for (int tries = 1; ; tries++)
        {
            AuthStatus right = await CheckPasswordAsync(user, password, origin, cancellationToken)
                .ConfigureAwait(false);
            string secret = RandomNumberGenerator.GetString(Letters, SecretLetters);
            try
            {
                ProposalResult response = await access
                    .ProposeTrustedAsync(
                        new AuthenticateCommand(user, LoomIdentity.DigestOf(secret), right.AuthRevision),
                        cancellationToken
                    )
                    .ConfigureAwait(false);
                return new AuthToken
                {
                    Revision = new Revision(response.Outcome.Revision),
                    Text = string.Create(
                        System.Globalization.CultureInfo.InvariantCulture,
                        $"{secret}.{response.Outcome.Extra}"
                    ),
                };
            }
            catch (LoomException exception) when (exception.Code == LoomErrorCode.AuthRevisionOld && tries < MaxTries)
            {
                // Users have changed while the password was being checked, so check it again.
            }
        }
    }

    /// <summary>
    /// Checks a password without issuing a token, for a server that signs its own tokens. Such a token must carry the
    /// auth revision of the result (<see cref="LoomIdentity.FromUser(string, long)"/>). The parameters and errors are
    /// those of a login.
    /// </summary>
    public async Task<AuthStatus> CheckPasswordAsync(
        string user,
        string password,
        string origin,
        CancellationToken cancellationToken
    )
    {
        await access.BarrierAsync(cancellationToken).ConfigureAwait(false);
        return await CheckPasswordLocallyAsync(user, password, origin, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>
    /// Checks a password as <see cref="CheckPasswordAsync"/> does, but against the local state, so it needs no quorum.
    /// It may therefore accept a password that has been changed elsewhere. An identity with the returned auth revision
    /// becomes invalid when this replica applies that change, so it never writes or reads a key after the change.
    /// </summary>
    /// <exception cref="LoomException">The errors of a login, or NotInitialized if this member has no data
    /// yet.</exception>
    public async Task<AuthStatus> CheckPasswordLocallyAsync(
        string user,
        string password,
        string origin,
        CancellationToken cancellationToken
    )
    {
        ArgumentNullException.ThrowIfNull(user);
        ArgumentNullException.ThrowIfNull(password);
        ArgumentNullException.ThrowIfNull(origin);
        access.ThrowIfClosed();
        AuthState auth = Machine.Serving.Auth.State;
        await VerifyAsync(auth, user, password, origin, cancellationToken).ConfigureAwait(false);
        return new AuthStatus
        {
            Revision = new Revision(Machine.Revision),
            IsEnabled = auth.IsEnabled,
            AuthRevision = auth.Revision,
        };
    }

    public async Task<Revision> AddUserAsync(
        string name,
        string? password,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(name);

        // Scripts for etcd add the user of a certificate with an empty password. etcd lets any caller log in with that.
        bool hasPassword = !string.IsNullOrEmpty(password);
        byte[] hash = hasPassword ? await HashAsync(password!, cancellationToken).ConfigureAwait(false) : [];
        return await ChangeAsync(new UserAddCommand(name, hash, hasPassword), cancellationToken).ConfigureAwait(false);
    }

    public Task<Revision> DeleteUserAsync(string name, CancellationToken cancellationToken = default) =>
        ChangeAsync(new UserDeleteCommand(Given(name)), cancellationToken);

    public async Task<Revision> ChangePasswordAsync(
        string name,
        string password,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(name);
        ArgumentNullException.ThrowIfNull(password);
        byte[] hash = await HashAsync(password, cancellationToken).ConfigureAwait(false);
        return await ChangeAsync(new UserPasswordCommand(name, hash), cancellationToken).ConfigureAwait(false);
    }

    public Task<Revision> GrantRoleAsync(string user, string role, CancellationToken cancellationToken = default) =>
        ChangeAsync(new UserRoleCommand(Grants: true, Given(user), Given(role)), cancellationToken);

    public Task<Revision> RevokeRoleAsync(string user, string role, CancellationToken cancellationToken = default) =>
        ChangeAsync(new UserRoleCommand(Grants: false, Given(user), Given(role)), cancellationToken);

    public async Task<AuthNames> GetUserRolesAsync(string name, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(name);
        (AuthState auth, Revision revision) = await ReadAsync(
                (_, user) => user.IsRoot || user.Name == name,
                cancellationToken
            )
            .ConfigureAwait(false);
        return auth.FindUser(name) is { } found
            ? new AuthNames
            {
                Revision = revision,
                Names = found.Roles,
                HasNoPassword = !found.HasPassword,
            }
            : throw Refusals.ToException(LoomErrorCode.UserNotFound);
    }

    public async Task<AuthNames> ListUsersAsync(CancellationToken cancellationToken = default)
    {
        (AuthState auth, Revision revision) = await ReadAsync(static (_, user) => user.IsRoot, cancellationToken)
            .ConfigureAwait(false);
        return new AuthNames { Revision = revision, Names = [.. auth.Users.Select(user => user.Name)] };
    }

    public Task<Revision> AddRoleAsync(string name, CancellationToken cancellationToken = default) =>
        ChangeAsync(new RoleCommand(Adds: true, Given(name)), cancellationToken);

    public Task<Revision> DeleteRoleAsync(string name, CancellationToken cancellationToken = default) =>
        ChangeAsync(new RoleCommand(Adds: false, Given(name)), cancellationToken);

    public Task<Revision> GrantPermissionAsync(
        string role,
        Permission permission,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(permission);
        return ChangeAsync(new RolePermissionCommand(Grants: true, Given(role), permission), cancellationToken);
    }

    public Task<Revision> RevokePermissionAsync(
        string role,
        KeyRange range,
        CancellationToken cancellationToken = default
    ) =>
        ChangeAsync(
            new RolePermissionCommand(Grants: false, Given(role), new Permission(PermissionKind.Read, range)),
            cancellationToken
        );

    public async Task<AuthPermissions> GetRolePermissionsAsync(
        string name,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(name);
        (AuthState auth, Revision revision) = await ReadAsync(
                (_, user) => user.IsRoot || user.HasRole(name),
                cancellationToken
            )
            .ConfigureAwait(false);
        return auth.FindRole(name) is { } found
            ? new AuthPermissions { Revision = revision, Permissions = found.Permissions }
            : throw Refusals.ToException(LoomErrorCode.RoleNotFound);
    }

    public async Task<AuthNames> ListRolesAsync(CancellationToken cancellationToken = default)
    {
        (AuthState auth, Revision revision) = await ReadAsync(static (_, user) => user.IsRoot, cancellationToken)
            .ConfigureAwait(false);
        return new AuthNames { Revision = revision, Names = [.. auth.Roles.Select(role => role.Name)] };
    }

    public async Task<string?> RequireUserAsync(CancellationToken cancellationToken = default)
    {
        await access.WaitAsync(ReadConsistency.Local, cancellationToken).ConfigureAwait(false);
        access.RequireState();
        access.RequireUser();
        return access.NameIn(access.Auth.State);
    }

    public Task RequireRootAsync(CancellationToken cancellationToken = default) =>
        access.RequireRootAsync(cancellationToken).AsTask();

    private async Task<Revision> ChangeAsync(AuthCommand command, CancellationToken cancellationToken) =>
        new((await access.ProposeAsync(command, cancellationToken).ConfigureAwait(false)).Outcome.Revision);

    /// <summary>
    /// Reads the users and roles linearizably, and throws unless <paramref name="rule"/> permits that to the caller.
    /// </summary>
    private async ValueTask<(AuthState Auth, Revision Revision)> ReadAsync(
        Func<AuthState, AuthUser, bool> rule,
        CancellationToken cancellationToken
    )
    {
        await access.WaitAsync(ReadConsistency.Linearizable, cancellationToken).ConfigureAwait(false);
        AuthState auth = Machine.Serving.Auth.State;
        access.Require(auth, (state, user) => rule(state, user) ? 0 : LoomErrorCode.PermissionDenied);
        return (auth, new Revision(Machine.Revision));
    }

    /// <summary>
    /// Hashes a new password. Only root may set passwords, and hashing is expensive, so other callers are refused
    /// first.
    /// </summary>
    private async ValueTask<byte[]> HashAsync(string password, CancellationToken cancellationToken)
    {
        await RequireRootAsync(cancellationToken).ConfigureAwait(false);
        return await Passwords.HashAsync(password, cancellationToken).ConfigureAwait(false);
    }

    private async ValueTask VerifyAsync(
        AuthState auth,
        string name,
        string password,
        string origin,
        CancellationToken cancellationToken
    )
    {
        if (!auth.IsEnabled)
        {
            throw Refusals.ToException(LoomErrorCode.AuthNotEnabled);
        }

        AuthUser? user = auth.FindUser(name);
        if (user is { HasPassword: false })
        {
            throw Refusals.ToException(LoomErrorCode.NoPasswordUser);
        }

        if (
            !await Passwords
                .VerifyAsync(password, user?.PasswordHash ?? default, origin, cancellationToken)
                .ConfigureAwait(false)
        )
        {
            throw Refusals.ToException(LoomErrorCode.AuthenticationFailed);
        }
    }

    /// <summary>
    /// Refuses to enable authentication if no root user has a password, because the administrator would be locked out.
    /// This only guards against a slip and is no rule of the state: the next call may remove the password again. If
    /// there is no root at all, apply refuses the command.
    /// </summary>
    private static void RequireWayBack(AuthState auth)
    {
        if (
            !auth.IsEnabled
            && auth.FindUser(AuthUser.Root) is { IsRoot: true }
            && !auth.Users.Any(user => user is { IsRoot: true, HasPassword: true })
        )
        {
            throw Refusals.ToException(
                new RequestError(
                    LoomErrorCode.InvalidRequest,
                    "authentication stays disabled: no user with the role root has a password, so it could never be disabled again. Delete the user root and add it with a password, or give the role root to a user who has one"
                )
            );
        }
    }

    private static string Given(string name)
    {
        ArgumentNullException.ThrowIfNull(name);
        return name;
    }
}
