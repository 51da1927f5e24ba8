using System.CommandLine;
using Loom.Client.Protos.Etcd;
using Loom.Client.Translation;
using Loom.Server.Errors;

namespace Loom.Server.Cli.Security;

/// <summary><c>loom user</c>.</summary>
internal sealed class UserCommands(CommandLineOptions common)
{
    public static Command Create(CommandLineOptions common)
    {
        UserCommands users = new(common);
        return new("user", "Add and remove users, and give them passwords and roles")
        {
            users.Add(),
            users.List(),
            users.WithName(
                new("show", "Show the roles of a user, and what they permit") { Aliases = { "get" } },
                ShowAsync
            ),
            users.WithName(new("passwd", "Set a new password; the user's tokens end"), ChangePasswordAsync),
            users.WithRole(new("grant", "Give a user a role") { Aliases = { "grant-role" } }, GrantAsync),
            users.WithRole(new("revoke", "Take a role from a user") { Aliases = { "revoke-role" } }, RevokeAsync),
            users.WithName(new("remove", "Remove a user") { Aliases = { "delete" } }, RemoveAsync),
        };
    }

    private Command Add()
    {
        Argument<string> user = new("name") { Description = "the user, or NAME:PASSWORD" };
        Option<bool> none = new("--no-password") { Description = "only a client certificate names this user" };
        Command command = new("add", "Add a user; the password is asked for, or read from standard input")
        {
            user,
            none,
        };
        return common.SetAction(command, (parsed, session) =>
        {
            string[] parts = parsed.GetValue(user)!.Split(':', 2);
            string name = parts[0];
            string? password = (parts, parsed.GetValue(none)) switch
            {
                ([_], true) => null,
                ([_], false) => NewPassword.Read(session, name),
                (_, false) => NewPassword.Checked(parts[1], name),
                _ => throw CommandException.Usage("a password and --no-password exclude each other", "leave one out"),
            };
            return session.ChangeAuthAsync(new("add", name, null), (auth, call) =>
                auth.UserAddAsync(AuthCalls.NewUser(name, password), call)
            );
        });
    }

    private Command List() => common.SetAction(new("list", "List the users"), async (_, session) =>
        {
            AuthUserListResponse all = await session.ReadAuthAsync((auth, call) => auth.UserListAsync(new(), call));
            session.WriteNames(all.Users, names => new UserListOutput(names));
            return ExitCode.Ok;
        });

    private static async Task<int> ShowAsync(CommandSession session, string name)
    {
        AuthUserGetResponse user = await session.ReadAuthAsync(
            (auth, call) => auth.UserGetAsync(new() { Name = name }, call)
        );
        List<RolePermissions> roles = [];
        foreach (string role in user.Roles)
        {
            roles.Add(await RolePermissions.ReadAsync(session, role));
        }

        if (session.Data.IsJson)
        {
            session.Data.Json(new UserOutput(name, roles.Select(role => role.Json())));
        }
        else if (roles.Count == 0)
        {
            session.Note($"note: {name} has no role, and so may use no key; give one: loom user grant {name} ROLE");
        }
        else
        {
            RolePermissions.Write(session.Data, roles);
        }

        return ExitCode.Ok;
    }

    private static Task<int> ChangePasswordAsync(CommandSession session, string name)
    {
        string password = NewPassword.Read(session, name);
        return session.ChangeAuthAsync(new("passwd", name, null), (auth, call) =>
            auth.UserChangePasswordAsync(
                new() { Name = name, Password = password },
                call.WithHeaders([.. call.Headers!, new(CallMetadata.RequirePassword, "true")])
            )
        );
    }

    private static Task<int> GrantAsync(CommandSession session, string name, string role) =>
        session.ChangeAuthAsync(new("grant", name, role), (auth, call) =>
            auth.UserGrantRoleAsync(new() { User = name, Role = role }, call)
        );

    private static Task<int> RevokeAsync(CommandSession session, string name, string role) =>
        session.ChangeAuthAsync(new("revoke", name, role), (auth, call) =>
            auth.UserRevokeRoleAsync(new() { Name = name, Role = role }, call)
        );

    private static Task<int> RemoveAsync(CommandSession session, string name) =>
        session.ChangeAuthAsync(new("remove", name, null), (auth, call) =>
            auth.UserDeleteAsync(new() { Name = name }, call)
        );

    private Command WithName(Command command, Func<CommandSession, string, Task<int>> action)
    {
        Argument<string> name = new("name") { Description = "the user" };
        command.Add(name);
        return common.SetAction(command, (parsed, session) => action(session, parsed.GetValue(name)!));
    }

    private Command WithRole(Command command, Func<CommandSession, string, string, Task<int>> action)
    {
        Argument<string> name = new("name") { Description = "the user" };
        Argument<string> role = new("role") { Description = "the role; root may do everything" };
        command.Add(name);
        command.Add(role);
        return common.SetAction(command, (parsed, session) =>
            action(session, parsed.GetValue(name)!, parsed.GetValue(role)!)
        );
    }
}
