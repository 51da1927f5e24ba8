using Loom.Store.Model;

namespace Loom.Store.Commands;

/// <summary>A change of users, roles or of whether they count. Only for root, once they count.</summary>
internal abstract record AuthCommand(CommandKind Kind) : ControlCommand(Kind);

/// <summary>Enables authentication, or disables it.</summary>
internal sealed record AuthSwitchCommand(bool Enables) : AuthCommand(CommandKind.AuthSwitch);

/// <summary>Adds a user. The password was hashed before: the log never holds one.</summary>
internal sealed record UserAddCommand(string Name, ReadOnlyMemory<byte> PasswordHash, bool HasPassword)
    : AuthCommand(CommandKind.UserAdd);

internal sealed record UserDeleteCommand(string Name) : AuthCommand(CommandKind.UserDelete);

internal sealed record UserPasswordCommand(string Name, ReadOnlyMemory<byte> PasswordHash)
    : AuthCommand(CommandKind.UserPassword);

/// <summary>Gives a user a role, or takes it away.</summary>
internal sealed record UserRoleCommand(bool Grants, string User, string Role) : AuthCommand(CommandKind.UserRole);

/// <summary>Adds a role without permissions, or deletes one.</summary>
internal sealed record RoleCommand(bool Adds, string Name) : AuthCommand(CommandKind.Role);

/// <summary>
/// Gives a role a permission, in place of the one that it has on the same range; or takes it away, of whatever kind it
/// is.
/// </summary>
internal sealed record RolePermissionCommand(bool Grants, string Role, Permission Permission)
    : AuthCommand(CommandKind.RolePermission);

/// <summary>
/// A token for a user whose password was found to be right at this auth revision. The entry carries a digest of the
/// token; the caller that asked has the token itself. It is the cluster's own command, because the caller is not
/// identified yet.
/// </summary>
internal sealed record AuthenticateCommand(string User, ReadOnlyMemory<byte> TokenDigest, long AuthRevision)
    : ControlCommand(CommandKind.Authenticate);

/// <summary>
/// Tokens that are in use on the member that proposes this. Each member begins their time again, and learns of those
/// that it does not know. It is the cluster's own command.
/// </summary>
internal sealed record TokenUseCommand(IReadOnlyList<TokenUse> Uses) : ControlCommand(CommandKind.TokenUse);
