using System.CommandLine;
using Loom.Client.Protos;
using Loom.Platform;
using Loom.Server.Errors;

namespace Loom.Server.Cli.Security;

/// <summary>Defines <c>loom user</c>, which manages users, their passwords and their roles.</summary>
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
        Command command = new("add", "Add a user; the password is asked for, or read from standard input");
        Argument<string> user = command.Argument<string>("name", "the user, or NAME:PASSWORD");
        Option<bool> none = command.Flag("--no-password", "only a client certificate names this user");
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
            return session.ChangeAuthAsync(new("add", name, null), (auth, stop) =>
                auth.AddUserAsync(name, password, stop)
            );
        });
    }

    private Command List() =>
        common.SetAction(new("list", "List the users"), (_, session) =>
            session.ListNamesAsync("users", (auth, stop) => auth.ListUsersAsync(stop))
        );

    private static async Task<int> ShowAsync(CommandSession session, string name)
    {
        AuthNames user = await session.Client.ReadAsync(store =>
            store.Auth.GetUserRolesAsync(name, session.CancellationToken)
        );
        List<RolePermissions> roles = [];
        foreach (string role in user.Names)
        {
            roles.Add(await RolePermissions.ReadAsync(session, role));
        }

        if (session.Data.IsJson)
        {
            session.Data.Json(new UserOutput(name, roles.Select(role => role.Json())));
        }
        else if (roles.Count == 0)
        {
            session.Note(
                $"note: {name} has no role, and so may use no key; give one: loom user grant {ShellWord.Of(name)} ROLE"
            );
        }
        else
        {
            RolePermissions.Write(session.Data, roles);
        }

        return ExitCode.Ok;
    }

    /// <summary>
    /// Sets a user's password. It calls the RPC directly and not through Loom.Client's method, because only there can
    /// it ask the member to refuse a user who has no password.
    /// </summary>
    private static async Task<int> ChangePasswordAsync(CommandSession session, string name)
    {
        string password = NewPassword.Read(session, name);
        UsersChange change = new()
        {
            Action = UsersChange.Types.Action.ChangePassword,
            User = name,
            Password = password,
            RequirePassword = true,
        };
        await session.Client.WriteAsync((invoker, call) => new Users.UsersClient(invoker).ChangeAsync(change, call));
        session.Data.LineOrJson("OK", new AccessChangeOutput("passwd", name, null));
        return ExitCode.Ok;
    }

    private static Task<int> GrantAsync(CommandSession session, string name, string role) =>
        session.ChangeAuthAsync(new("grant", name, role), (auth, stop) => auth.GrantRoleAsync(name, role, stop));

    private static Task<int> RevokeAsync(CommandSession session, string name, string role) =>
        session.ChangeAuthAsync(new("revoke", name, role), (auth, stop) => auth.RevokeRoleAsync(name, role, stop));

    private static Task<int> RemoveAsync(CommandSession session, string name) =>
        session.ChangeAuthAsync(new("remove", name, null), (auth, stop) => auth.DeleteUserAsync(name, stop));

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
