using System.CommandLine;
using Loom.Server.Cli.Data;
using Loom.Server.Errors;

namespace Loom.Server.Cli.Security;

/// <summary>Defines <c>loom role</c>, which manages roles and their permissions.</summary>
internal sealed class RoleCommands(CommandLineOptions common)
{
    private readonly Argument<string> role = new("role") { Description = "the role" };

    public static Command Create(CommandLineOptions common)
    {
        RoleCommands roles = new(common);
        return new("role", "Add and remove roles, and let them read or write keys")
        {
            roles.WithName(new("add", "Add a role that permits nothing yet"), AddAsync),
            roles.List(),
            roles.WithName(new("show", "Show what a role permits") { Aliases = { "get" } }, ShowAsync),
            roles.Grant(),
            roles.Revoke(),
            roles.WithName(new("remove", "Remove a role; its users lose it") { Aliases = { "delete" } }, RemoveAsync),
        };
    }

    private static Task<int> AddAsync(CommandSession session, string name) =>
        session.ChangeAuthAsync(new("add", null, name), (auth, stop) => auth.AddRoleAsync(name, stop));

    private Command List() =>
        common.SetAction(new("list", "List the roles"), (_, session) =>
            session.ListNamesAsync("roles", (auth, stop) => auth.ListRolesAsync(stop))
        );

    private static async Task<int> ShowAsync(CommandSession session, string name)
    {
        RolePermissions found = await RolePermissions.ReadAsync(session, name);
        if (session.Data.IsJson)
        {
            session.Data.Json(found.Json());
        }
        else
        {
            RolePermissions.Write(session.Data, [found]);
        }

        return ExitCode.Ok;
    }

    private Command Grant()
    {
        Command command = new(
            "grant",
            "Let a role read or write a key or a range; replaces an earlier grant of the same keys"
        );
        command.Add(role);
        Argument<string> access = command.Argument<string>("access", "what the role may do with the keys");
        access.AcceptOnlyFromAmong(RolePermissions.Accesses);
        command.Aliases.Add("grant-permission");
        RangeArguments range = new();
        range.AddTo(command);
        return common.SetAction(command, async (parsed, session) =>
        {
            string name = parsed.GetValue(role)!;
            PermissionKind kind = (PermissionKind)Array.IndexOf(RolePermissions.Accesses, parsed.GetValue(access));
            Permission granted = new(kind, range.Read(parsed));
            RolePermissions held = await RolePermissions.ReadAsync(session, name);
            Permission? before = held.Permissions.FirstOrDefault(one => one.Range == granted.Range);
            int code = await session.ChangeAuthAsync(new("grant", null, name), (auth, stop) =>
                auth.GrantPermissionAsync(name, granted, stop)
            );
            if (before is not null && before.Kind != kind)
            {
                session.Note(
                    $"note: {parsed.GetValue(access)} replaces {RolePermissions.Accesses[(int)before.Kind]} for these keys"
                );
            }

            return code;
        });
    }

    private Command Revoke()
    {
        Command command = new("revoke", "Take a key or a range from a role; write it as it was granted") { role };
        command.Aliases.Add("revoke-permission");
        RangeArguments range = new();
        range.AddTo(command);
        return common.SetAction(command, (parsed, session) =>
        {
            string name = parsed.GetValue(role)!;
            KeyRange keys = range.Read(parsed);
            return session.ChangeAuthAsync(new("revoke", null, name), (auth, stop) =>
                auth.RevokePermissionAsync(name, keys, stop)
            );
        });
    }

    private static Task<int> RemoveAsync(CommandSession session, string name) =>
        session.ChangeAuthAsync(new("remove", null, name), (auth, stop) => auth.DeleteRoleAsync(name, stop));

    private Command WithName(Command command, Func<CommandSession, string, Task<int>> action)
    {
        command.Add(role);
        return common.SetAction(command, (parsed, session) => action(session, parsed.GetValue(role)!));
    }
}
