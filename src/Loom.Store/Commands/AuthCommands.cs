using Loom.Store.Model;

namespace Loom.Store.Commands;

/// <summary>
/// A change of users or roles, or of whether authentication is enabled. While it is enabled, only root may send one.
/// </summary>
internal abstract record AuthCommand(CommandKind Kind) : ControlCommand(Kind);

/// <summary>Enables authentication, or disables it.</summary>
internal sealed record AuthSwitchCommand(bool Enables) : AuthCommand(CommandKind.AuthSwitch);

/// <summary>
/// Adds a user. The password is hashed before the command is proposed, so the log never holds a password.
/// </summary>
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
/// Gives a role a permission, which replaces any that it has on the same range. Or it revokes the permission on that
/// range, whatever its kind.
/// </summary>
internal sealed record RolePermissionCommand(bool Grants, string Role, Permission Permission)
    : AuthCommand(CommandKind.RolePermission);

/// <summary>
/// Issues a token to a user whose password was verified at the given auth revision. The log gets only the token's
/// digest, and the caller keeps the token itself. The cluster proposes it in its own name, because the caller is not
/// identified yet.
/// </summary>
internal sealed record AuthenticateCommand(string User, ReadOnlyMemory<byte> TokenDigest, long AuthRevision)
    : ControlCommand(CommandKind.Authenticate);

/// <summary>
/// Names the tokens that are in use on the proposing member. Every member restarts their TTL, and learns those that it
/// does not know. The cluster proposes it in its own name.
/// </summary>
internal sealed record TokenUseCommand(IReadOnlyList<TokenUse> Uses) : ControlCommand(CommandKind.TokenUse);
