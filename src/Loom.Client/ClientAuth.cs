using Google.Protobuf;
using Loom.Client.Calls;
using Loom.Client.Connections;
using Loom.Client.Protos;
using Loom.Client.Translation;
using ChangeAction = Loom.Client.Protos.UsersChange.Types.Action;

namespace Loom.Client;

/// <summary>
/// Implements <see cref="ILoomAuth"/> through a server (loom.v1.Users). That service has no sessions, so a change whose
/// outcome is unknown is not retried.
/// </summary>
internal sealed class ClientAuth(CallerCalls calls) : ILoomAuth
{
    public Task<AuthStatus> GetStatusAsync(CancellationToken cancellationToken) =>
        ReadAsync(
            new UsersStatusRequest(),
            static (server, sent, options) => Of(server).StatusAsync(sent, options),
            static (call, response) =>
                new AuthStatus
                {
                    Revision = call.See(response.Revision),
                    IsEnabled = response.Enabled,
                    AuthRevision = response.AuthRevision,
                },
            cancellationToken
        );

    public Task<Revision> EnableAsync(CancellationToken cancellationToken) =>
        ChangeAsync(new() { Action = ChangeAction.Enable }, cancellationToken);

    public Task<Revision> DisableAsync(CancellationToken cancellationToken) =>
        ChangeAsync(new() { Action = ChangeAction.Disable }, cancellationToken);

    public async Task<AuthToken> AuthenticateAsync(string user, string password, CancellationToken cancellationToken)
    {
        ClientCall call = calls.Begin(CallKind.Read, cancellationToken);
        LogInResponse response = await new Credentials(token: null, user, password)
            .AuthenticateAsync(calls.Shared.Runner, call)
            .ConfigureAwait(false);
        return new AuthToken { Revision = call.See(response.Revision), Text = response.Token };
    }

    /// <summary>
    /// Logs in, and returns a token. It ignores <paramref name="origin"/>, by which a server queues password checks
    /// fairly, because the server uses the client's network address for that.
    /// </summary>
    public Task<AuthToken> AuthenticateAsync(
        string user,
        string password,
        string origin,
        CancellationToken cancellationToken
    ) => AuthenticateAsync(user, password, cancellationToken);

    public Task<Revision> AddUserAsync(string name, string? password, CancellationToken cancellationToken)
    {
        UsersChange change = new() { Action = ChangeAction.AddUser, User = name };
        if (password is not null)
        {
            change.Password = password;
        }

        return ChangeAsync(change, cancellationToken);
    }

    public Task<Revision> DeleteUserAsync(string name, CancellationToken cancellationToken) =>
        ChangeAsync(new() { Action = ChangeAction.DeleteUser, User = name }, cancellationToken);

    public Task<Revision> ChangePasswordAsync(string name, string password, CancellationToken cancellationToken) =>
        ChangeAsync(
            new()
            {
                Action = ChangeAction.ChangePassword,
                User = name,
                Password = password,
            },
            cancellationToken
        );

    public Task<Revision> GrantRoleAsync(string user, string role, CancellationToken cancellationToken) =>
        ChangeAsync(
            new()
            {
                Action = ChangeAction.GrantRole,
                User = user,
                Role = role,
            },
            cancellationToken
        );

    public Task<Revision> RevokeRoleAsync(string user, string role, CancellationToken cancellationToken) =>
        ChangeAsync(
            new()
            {
                Action = ChangeAction.RevokeRole,
                User = user,
                Role = role,
            },
            cancellationToken
        );

    public Task<AuthNames> GetUserRolesAsync(string name, CancellationToken cancellationToken) =>
        ReadAsync(
            new NameRequest { Name = name },
            static (server, sent, options) => Of(server).GetUserAsync(sent, options),
            NamesOf,
            cancellationToken
        );

    public Task<AuthNames> ListUsersAsync(CancellationToken cancellationToken) =>
        ReadAsync(
            new ListNamesRequest(),
            static (server, sent, options) => Of(server).ListUsersAsync(sent, options),
            NamesOf,
            cancellationToken
        );

    public Task<Revision> AddRoleAsync(string name, CancellationToken cancellationToken) =>
        ChangeAsync(new() { Action = ChangeAction.AddRole, Role = name }, cancellationToken);

    public Task<Revision> DeleteRoleAsync(string name, CancellationToken cancellationToken) =>
        ChangeAsync(new() { Action = ChangeAction.DeleteRole, Role = name }, cancellationToken);

    public Task<Revision> GrantPermissionAsync(
        string role,
        Permission permission,
        CancellationToken cancellationToken
    ) =>
        ChangeAsync(
            new()
            {
                Action = ChangeAction.GrantPermission,
                Role = role,
                Permission = PermissionFormat.Encode(permission),
            },
            cancellationToken
        );

    public Task<Revision> RevokePermissionAsync(string role, KeyRange range, CancellationToken cancellationToken) =>
        ChangeAsync(
            new()
            {
                Action = ChangeAction.RevokePermission,
                Role = role,
                Permission = PermissionFormat.Encode(range),
            },
            cancellationToken
        );

    public Task<AuthPermissions> GetRolePermissionsAsync(string name, CancellationToken cancellationToken) =>
        ReadAsync(
            new NameRequest { Name = name },
            static (server, sent, options) => Of(server).GetRoleAsync(sent, options),
            static (call, response) =>
                new AuthPermissions
                {
                    Revision = call.See(response.Revision),
                    Permissions = [.. response.Permissions.Select(PermissionFormat.Decode)],
                },
            cancellationToken
        );

    public Task<AuthNames> ListRolesAsync(CancellationToken cancellationToken) =>
        ReadAsync(
            new ListNamesRequest(),
            static (server, sent, options) => Of(server).ListRolesAsync(sent, options),
            NamesOf,
            cancellationToken
        );

    public async Task<string?> RequireUserAsync(CancellationToken cancellationToken) =>
        await IdentifyAsync(root: false, cancellationToken).ConfigureAwait(false) is { User: [_, ..] user }
            ? user
            : null;

    public async Task RequireRootAsync(CancellationToken cancellationToken) =>
        await IdentifyAsync(root: true, cancellationToken).ConfigureAwait(false);

    private static Users.UsersClient Of(ServerConnection server) => new(server.Invoker);

    private static AuthNames NamesOf(ClientCall call, NamesResponse response) =>
        new() { Revision = call.See(response.Revision), Names = [.. response.Names] };

    private ValueTask<IdentifyResponse> IdentifyAsync(bool root, CancellationToken token) =>
        calls.CallAsync(
            CallKind.Read,
            new IdentifyRequest { Root = root },
            static (server, sent, options) => server.Data.IdentifyAsync(sent, options),
            token
        );

    private async Task<T> ReadAsync<TRequest, TResponse, T>(
        TRequest request,
        Rpc<TRequest, TResponse> rpc,
        Func<ClientCall, TResponse, T> result,
        CancellationToken token
    )
        where TRequest : IMessage
    {
        ClientCall call = calls.Begin(CallKind.Read, token);
        return result(call, await calls.CallAsync(call, request, rpc).ConfigureAwait(false));
    }

    private async Task<Revision> ChangeAsync(UsersChange change, CancellationToken token)
    {
        ClientCall call = calls.Begin(CallKind.PlainWrite, token);
        UsersChangeResponse response = await calls
            .CallAsync(call, change, static (server, sent, options) => Of(server).ChangeAsync(sent, options))
            .ConfigureAwait(false);
        return call.See(response.Revision);
    }
}
