using Google.Protobuf;
using Loom.Client.Calls;
using Loom.Client.Connections;
using Loom.Client.Protos;
using Wire = Loom.Client.Protos.Etcd;

namespace Loom.Client;

/// <summary>
/// Implements <see cref="ILoomAuth"/> with etcd's Auth service. That service has no sessions, so a change whose outcome
/// is unknown is not retried.
/// </summary>
internal sealed class ClientAuth(CallerCalls calls) : ILoomAuth
{
    public Task<AuthStatus> GetStatusAsync(CancellationToken cancellationToken) =>
        ReadAsync(
            new Wire.AuthStatusRequest(),
            static (server, sent, options) => Of(server).AuthStatusAsync(sent, options),
            (call, response) =>
                new AuthStatus
                {
                    Revision = call.See(response.Header.Revision),
                    IsEnabled = response.Enabled,
                    AuthRevision = (long)response.AuthRevision,
                },
            cancellationToken
        );

    public Task<Revision> EnableAsync(CancellationToken cancellationToken) =>
        ChangeAsync(
            new Wire.AuthEnableRequest(),
            static (server, sent, options) => Of(server).AuthEnableAsync(sent, options),
            static response => response.Header,
            cancellationToken
        );

    public Task<Revision> DisableAsync(CancellationToken cancellationToken) =>
        ChangeAsync(
            new Wire.AuthDisableRequest(),
            static (server, sent, options) => Of(server).AuthDisableAsync(sent, options),
            static response => response.Header,
            cancellationToken
        );

    public async Task<AuthToken> AuthenticateAsync(string user, string password, CancellationToken cancellationToken)
    {
        ClientCall call = calls.Begin(CallKind.Read, cancellationToken);
        Wire.AuthenticateResponse response = await Credentials
            .AuthenticateAsync(calls.Core.Runner, call, user, password)
            .ConfigureAwait(false);
        return new AuthToken { Revision = call.See(response.Header.Revision), Text = response.Token };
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

    public Task<Revision> AddUserAsync(string name, string? password, CancellationToken cancellationToken) =>
        ChangeAsync(
            new Wire.AuthUserAddRequest
            {
                Name = name,
                Password = password ?? "",
                Options = new() { NoPassword = password is null },
            },
            static (server, sent, options) => Of(server).UserAddAsync(sent, options),
            static response => response.Header,
            cancellationToken
        );

    public Task<Revision> DeleteUserAsync(string name, CancellationToken cancellationToken) =>
        ChangeAsync(
            new Wire.AuthUserDeleteRequest { Name = name },
            static (server, sent, options) => Of(server).UserDeleteAsync(sent, options),
            static response => response.Header,
            cancellationToken
        );

    public Task<Revision> ChangePasswordAsync(string name, string password, CancellationToken cancellationToken) =>
        ChangeAsync(
            new Wire.AuthUserChangePasswordRequest { Name = name, Password = password },
            static (server, sent, options) => Of(server).UserChangePasswordAsync(sent, options),
            static response => response.Header,
            cancellationToken
        );

    public Task<Revision> GrantRoleAsync(string user, string role, CancellationToken cancellationToken) =>
        ChangeAsync(
            new Wire.AuthUserGrantRoleRequest { User = user, Role = role },
            static (server, sent, options) => Of(server).UserGrantRoleAsync(sent, options),
            static response => response.Header,
            cancellationToken
        );

    public Task<Revision> RevokeRoleAsync(string user, string role, CancellationToken cancellationToken) =>
        ChangeAsync(
            new Wire.AuthUserRevokeRoleRequest { Name = user, Role = role },
            static (server, sent, options) => Of(server).UserRevokeRoleAsync(sent, options),
            static response => response.Header,
            cancellationToken
        );

    public Task<AuthNames> GetUserRolesAsync(string name, CancellationToken cancellationToken) =>
        ReadAsync(
            new Wire.AuthUserGetRequest { Name = name },
            static (server, sent, options) => Of(server).UserGetAsync(sent, options),
            (call, response) =>
                new AuthNames { Revision = call.See(response.Header.Revision), Names = [.. response.Roles] },
            cancellationToken
        );

    public Task<AuthNames> ListUsersAsync(CancellationToken cancellationToken) =>
        ReadAsync(
            new Wire.AuthUserListRequest(),
            static (server, sent, options) => Of(server).UserListAsync(sent, options),
            (call, response) =>
                new AuthNames { Revision = call.See(response.Header.Revision), Names = [.. response.Users] },
            cancellationToken
        );

    public Task<Revision> AddRoleAsync(string name, CancellationToken cancellationToken) =>
        ChangeAsync(
            new Wire.AuthRoleAddRequest { Name = name },
            static (server, sent, options) => Of(server).RoleAddAsync(sent, options),
            static response => response.Header,
            cancellationToken
        );

    public Task<Revision> DeleteRoleAsync(string name, CancellationToken cancellationToken) =>
        ChangeAsync(
            new Wire.AuthRoleDeleteRequest { Role = name },
            static (server, sent, options) => Of(server).RoleDeleteAsync(sent, options),
            static response => response.Header,
            cancellationToken
        );

    public Task<Revision> GrantPermissionAsync(
        string role,
        Permission permission,
        CancellationToken cancellationToken
    ) =>
        ChangeAsync(
            new Wire.AuthRoleGrantPermissionRequest { Name = role, Perm = Translate(permission) },
            static (server, sent, options) => Of(server).RoleGrantPermissionAsync(sent, options),
            static response => response.Header,
            cancellationToken
        );

    public Task<Revision> RevokePermissionAsync(string role, KeyRange range, CancellationToken cancellationToken) =>
        ChangeAsync(
            new Wire.AuthRoleRevokePermissionRequest
            {
                Role = role,
                Key = ByteString.CopyFrom(range.Start.Span),
                RangeEnd = ByteString.CopyFrom(range.End.Span),
            },
            static (server, sent, options) => Of(server).RoleRevokePermissionAsync(sent, options),
            static response => response.Header,
            cancellationToken
        );

    public Task<AuthPermissions> GetRolePermissionsAsync(string name, CancellationToken cancellationToken) =>
        ReadAsync(
            new Wire.AuthRoleGetRequest { Role = name },
            static (server, sent, options) => Of(server).RoleGetAsync(sent, options),
            (call, response) =>
                new AuthPermissions
                {
                    Revision = call.See(response.Header.Revision),
                    Permissions = [.. response.Perm.Select(Translate)],
                },
            cancellationToken
        );

    public Task<AuthNames> ListRolesAsync(CancellationToken cancellationToken) =>
        ReadAsync(
            new Wire.AuthRoleListRequest(),
            static (server, sent, options) => Of(server).RoleListAsync(sent, options),
            (call, response) =>
                new AuthNames { Revision = call.See(response.Header.Revision), Names = [.. response.Roles] },
            cancellationToken
        );

    public async Task<string?> RequireUserAsync(CancellationToken cancellationToken) =>
        await IdentifyAsync(root: false, cancellationToken).ConfigureAwait(false) is { User: [_, ..] user }
            ? user
            : null;

    public async Task RequireRootAsync(CancellationToken cancellationToken) =>
        await IdentifyAsync(root: true, cancellationToken).ConfigureAwait(false);

    private static Wire.Auth.AuthClient Of(ServerConnection server) => new(server.Invoker);

    private static Permission Translate(Wire.Permission permission) =>
        new((PermissionKind)permission.PermType, new KeyRange(permission.Key.Memory, permission.RangeEnd.Memory));

    private static Wire.Permission Translate(Permission permission)
    {
        ArgumentNullException.ThrowIfNull(permission);
        return new Wire.Permission
        {
            PermType = (Wire.Permission.Types.Type)permission.Kind,
            Key = ByteString.CopyFrom(permission.Range.Start.Span),
            RangeEnd = ByteString.CopyFrom(permission.Range.End.Span),
        };
    }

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

    private async Task<Revision> ChangeAsync<TRequest, TResponse>(
        TRequest request,
        Rpc<TRequest, TResponse> rpc,
        Func<TResponse, Wire.ResponseHeader> header,
        CancellationToken token
    )
        where TRequest : IMessage
    {
        ClientCall call = calls.Begin(CallKind.PlainWrite, token);
        TResponse response = await calls.CallAsync(call, request, rpc).ConfigureAwait(false);
        return call.See(header(response).Revision);
    }
}
