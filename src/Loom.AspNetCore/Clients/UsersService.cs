using Grpc.Core;
using Loom.AspNetCore.Calls;
using Loom.Client.Protos;
using Loom.Client.Translation;
using ChangeAction = Loom.Client.Protos.UsersChange.Types.Action;

namespace Loom.AspNetCore.Clients;

/// <summary>
/// Serves loom.v1.Users, through which Loom.Client logs in and manages users and roles. Each method makes one call of
/// the store, which decides whether the caller may make it.
/// </summary>
internal sealed class UsersService(Callers callers, Logins logins) : Users.UsersBase
{
    public override async Task<LogInResponse> LogIn(LogInRequest request, ServerCallContext context)
    {
        LoginRequest login = LoginRequest.Of(request.User, request.Password, context);
        AuthToken token = await logins.LogInAsync(AuthOf(context), login, context.CancellationToken);
        return new LogInResponse { Revision = token.Revision.Number, Token = token.Text };
    }

    public override async Task<UsersStatusResponse> Status(UsersStatusRequest request, ServerCallContext context)
    {
        AuthStatus status = await AuthOf(context).GetStatusAsync(CancellationToken.None);
        return new UsersStatusResponse
        {
            Revision = status.Revision.Number,
            Enabled = status.IsEnabled,
            AuthRevision = status.AuthRevision,
        };
    }

    public override async Task<NamesResponse> ListUsers(ListNamesRequest request, ServerCallContext context) =>
        ResponseOf(await AuthOf(context).ListUsersAsync(CancellationToken.None));

    public override async Task<NamesResponse> ListRoles(ListNamesRequest request, ServerCallContext context) =>
        ResponseOf(await AuthOf(context).ListRolesAsync(CancellationToken.None));

    public override async Task<NamesResponse> GetUser(NameRequest request, ServerCallContext context) =>
        ResponseOf(await AuthOf(context).GetUserRolesAsync(request.Name, CancellationToken.None));

    public override async Task<PermissionsResponse> GetRole(NameRequest request, ServerCallContext context)
    {
        AuthPermissions role = await AuthOf(context).GetRolePermissionsAsync(request.Name, CancellationToken.None);
        return new PermissionsResponse
        {
            Revision = role.Revision.Number,
            Permissions = { role.Permissions.Select(PermissionFormat.Encode) },
        };
    }

    public override async Task<UsersChangeResponse> Change(UsersChange request, ServerCallContext context)
    {
        if (request.HasUnknownFields)
        {
            throw DataDecoding.UnknownField();
        }

        Revision revision = await ApplyAsync(AuthOf(context), request, CancellationToken.None);
        return new UsersChangeResponse { Revision = revision.Number };
    }

    private static Task<Revision> ApplyAsync(ILoomAuth auth, UsersChange change, CancellationToken token) =>
        change.Action switch
        {
            ChangeAction.Enable => auth.EnableAsync(token),
            ChangeAction.Disable => auth.DisableAsync(token),
            ChangeAction.AddUser => auth.AddUserAsync(change.User, change.HasPassword ? change.Password : null, token),
            ChangeAction.DeleteUser => auth.DeleteUserAsync(change.User, token),
            ChangeAction.ChangePassword => ChangePasswordAsync(auth, change, token),
            ChangeAction.GrantRole => auth.GrantRoleAsync(change.User, change.Role, token),
            ChangeAction.RevokeRole => auth.RevokeRoleAsync(change.User, change.Role, token),
            ChangeAction.AddRole => auth.AddRoleAsync(change.Role, token),
            ChangeAction.DeleteRole => auth.DeleteRoleAsync(change.Role, token),
            ChangeAction.GrantPermission => auth.GrantPermissionAsync(change.Role, PermissionOf(change), token),
            ChangeAction.RevokePermission => auth.RevokePermissionAsync(change.Role, PermissionOf(change).Range, token),
            ChangeAction.None => throw DataDecoding.Invalid("The request names no change."),
            _ => throw DataDecoding.UnknownField(),
        };

    private static async Task<Revision> ChangePasswordAsync(ILoomAuth auth, UsersChange change, CancellationToken token)
    {
        if (change.RequirePassword && (await auth.GetUserRolesAsync(change.User, token)).HasNoPassword)
        {
            throw new LoomException(
                LoomErrorCode.NoPasswordUser,
                "The user was added without a password, and cannot get one. Nothing was changed. Add another user with a password and the same roles."
            );
        }

        return await auth.ChangePasswordAsync(change.User, change.Password, token);
    }

    // The kind is checked before its cast, which could otherwise turn an unknown kind into a valid one.
    private static Permission PermissionOf(UsersChange change) =>
        change.Permission is { Kind: >= 0 and <= byte.MaxValue } given
            ? PermissionFormat.Decode(given)
            : throw GrpcErrors.Refused(LoomErrorCode.PermissionNotGiven);

    private static NamesResponse ResponseOf(AuthNames names) =>
        new() { Revision = names.Revision.Number, Names = { names.Names } };

    private ILoomAuth AuthOf(ServerCallContext context) => callers.For(context).Auth;
}
