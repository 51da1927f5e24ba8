namespace Loom.Core.Model;

/// <summary>The part of <see cref="ErrorTable"/> that is about users, roles and tokens.</summary>
internal static class AuthErrorTable
{
    public static IReadOnlyList<LoomError> All { get; } =
    [
        new(
            LoomErrorCode.AuthenticationRequired,
            "authentication required",
            "Authentication is enabled, and the call came without a token.",
            "Log in. On the command line, add --user NAME:PASSWORD. With Loom.Client, set LoomClientOptions.User and Password. Other clients send the token with each call."
        ),
        new(LoomErrorCode.UserNameEmpty, "user name empty", "The name of the user is empty.", "Give one."),
        new(LoomErrorCode.RoleNameEmpty, "role name empty", "The name of the role is empty.", "Give one."),
        new(
            LoomErrorCode.AuthenticationFailed,
            "authentication failed",
            "The user does not exist, or the password is wrong. The response does not say which.",
            "Check both. Root can set another password: loom --user root user passwd NAME."
        ),
        new(
            LoomErrorCode.PermissionNotGiven,
            "permission not given",
            "The permission to grant is missing, or its kind is not one of read, write and readwrite.",
            "Give the permission, for example: loom role grant ROLE readwrite KEY."
        ),
        new(
            LoomErrorCode.InvalidAuthManagement,
            "invalid auth management",
            "While authentication is enabled, the user root must keep its role root: otherwise users could not be changed any more. A permission whose range holds no key is refused, too.",
            "Disable authentication first (loom --user root auth disable), or give a range whose end is above its start."
        ),
        new(
            LoomErrorCode.AuthRevisionOld,
            "old auth revision",
            "Users or roles changed again and again while the call was checked.",
            "Try again."
        ),
        new(
            LoomErrorCode.RootUserMissing,
            "no root user",
            "There is no user named root, who can change users afterwards.",
            "Add it: loom user add root."
        ),
        new(
            LoomErrorCode.RootRoleMissing,
            "root has no root role",
            "The user root does not have the role root, so users could not be changed afterwards.",
            "Give it the role: loom user grant root root."
        ),
        new(
            LoomErrorCode.UserExists,
            "user exists",
            "A user of this name exists.",
            "Choose another name, or change that user."
        ),
        new(
            LoomErrorCode.UserNotFound,
            "user not found",
            "There is no user of this name.",
            "See the users with: loom user list."
        ),
        new(
            LoomErrorCode.RoleExists,
            "role exists",
            "A role of this name exists.",
            "Choose another name, or change that role."
        ),
        new(
            LoomErrorCode.RoleNotFound,
            "role not found",
            "There is no role of this name.",
            "See the roles with: loom role list."
        ),
        new(
            LoomErrorCode.RoleNotGranted,
            "role not granted",
            "The user does not have this role.",
            "See the user's roles with: loom user show NAME."
        ),
        new(
            LoomErrorCode.PermissionNotGranted,
            "permission not granted",
            "The role has no permission on exactly this range.",
            "See its permissions with: loom role show ROLE; then give the range as it is shown there."
        ),
        new(
            LoomErrorCode.AuthNotEnabled,
            "authentication not enabled",
            "Authentication is not enabled, so there are no tokens.",
            "Call without a login, or enable it: loom auth enable."
        ),
        new(
            LoomErrorCode.PermissionDenied,
            "permission denied",
            "The user's roles do not permit this. Only root may manage or examine the cluster. A transaction needs the permissions of both its branches. To get the previous pair, the user needs read permission. To attach a key to a lease, or to revoke it, the user needs write permission on all its keys.",
            "See what the user may do with: loom --user root user show NAME. Root can grant more."
        ),
        new(
            LoomErrorCode.InvalidToken,
            "invalid token",
            "The token is invalid or has expired. Tokens end when they are not used for --auth-token-ttl (LoomOptions.AuthTokenTimeToLive), and when the user is deleted or gets another password.",
            "Log in again."
        ),
        new(
            LoomErrorCode.NoPasswordUser,
            "no-password user",
            "The user was added without a password and cannot log in with one.",
            "Log in as another user; or delete it and add it with a password: loom user add NAME:PASSWORD."
        ),
        new(
            LoomErrorCode.AuthLimitExceeded,
            "too many users or roles",
            "A cluster holds at most 10,000 users, 10,000 roles, 1,000 roles of a user, 1,000 permissions of a role, and 8 MiB of all together.",
            "Let users share roles, and let permissions cover ranges."
        ),
    ];
}
