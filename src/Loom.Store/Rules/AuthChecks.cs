using System.Text;
using Loom.Core.Model;
using Loom.Store.Commands;

namespace Loom.Store.Rules;

/// <summary>
/// Finds the faults that make a command for users or roles invalid in any state, such as an empty name. It is part of
/// <see cref="RequestChecks"/>.
/// </summary>
internal static class AuthChecks
{
    private static readonly RequestError NoUser = new(LoomErrorCode.UserNameEmpty);
    private static readonly RequestError NoRole = new(LoomErrorCode.RoleNameEmpty);
    private static readonly RequestError LongName = new(
        LoomErrorCode.InvalidRequest,
        "the name of a user or role is longer than 256 bytes. Shorten it"
    );
    private static readonly RequestError LongHash = new(
        LoomErrorCode.InvalidRequest,
        "the hash of a password is longer than 128 bytes. It is none"
    );
    private static readonly RequestError NotGiven = new(LoomErrorCode.PermissionNotGiven);
    private static readonly RequestError EmptyRange = new(
        LoomErrorCode.InvalidAuthManagement,
        "the permission's range holds no key. Its end must be above its start"
    );
    private static readonly RequestError LongKey = new(
        LoomErrorCode.InvalidRequest,
        "a key of the permission is longer than 65,535 bytes, as no key may be. Shorten it"
    );

    public static RequestError? Check(Command command) =>
        command switch
        {
            UserAddCommand user => CheckUser(user.Name) ?? CheckHash(user.PasswordHash),
            UserPasswordCommand user => CheckLength(user.Name) ?? CheckHash(user.PasswordHash),
            UserDeleteCommand user => CheckLength(user.Name),
            UserRoleCommand role => CheckLength(role.User) ?? CheckLength(role.Role),
            RoleCommand role => role.Adds && role.Name.Length == 0 ? NoRole : CheckLength(role.Name),
            RolePermissionCommand role => CheckLength(role.Role)
                ?? (role.Grants ? CheckGranted(role.Permission) : null),
            AuthenticateCommand token => CheckLength(token.User),
            AuthSwitchCommand => null,
            _ => throw new ArgumentOutOfRangeException(nameof(command)),
        };

    private static RequestError? CheckUser(string name) => name.Length == 0 ? NoUser : CheckLength(name);

    private static RequestError? CheckLength(string name) =>
        Encoding.UTF8.GetByteCount(name) > AuthLimits.MaxNameBytes ? LongName : null;

    private static RequestError? CheckHash(ReadOnlyMemory<byte> hash) =>
        hash.Length > AuthLimits.MaxHashBytes ? LongHash : null;

    private static RequestError? CheckGranted(Permission permission)
    {
        KeyRange range = permission.Range;
        return permission.Kind > PermissionKind.ReadWrite ? NotGiven
            : range.Start.IsEmpty || range.IsEmpty() ? EmptyRange
            : range.Start.Length > OperationLimits.MaxKeyBytes || range.End.Length > OperationLimits.MaxKeyBytes
                ? LongKey
            : null;
    }
}
