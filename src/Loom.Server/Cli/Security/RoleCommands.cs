using System.CommandLine;
using Google.Protobuf;
using Loom.Client.Protos.Etcd;
using Loom.Server.Cli.Data;
using Loom.Server.Errors;

namespace Loom.Server.Cli.Security;

/// <summary><c>loom role</c>.</summary>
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
        session.ChangeAuthAsync(new("add", null, name), (auth, call) => auth.RoleAddAsync(new() { Name = name }, call));

    private Command List() => common.SetAction(new("list", "List the roles"), async (_, session) =>
        {
            AuthRoleListResponse all = await session.ReadAuthAsync((auth, call) => auth.RoleListAsync(new(), call));
            session.WriteNames(all.Roles, names => new RoleListOutput(names));
            return ExitCode.Ok;
        });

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
        Argument<string> access = new("access") { Description = "what the role may do with the keys" };
        access.AcceptOnlyFromAmong(RolePermissions.Accesses);
        Command command = new(
            "grant",
            "Let a role read or write a key or a range; replaces an earlier grant of the same keys"
        )
        {
            role,
            access,
        };
        command.Aliases.Add("grant-permission");
        RangeArguments range = new();
        range.AddTo(command);
        return common.SetAction(command, async (parsed, session) =>
        {
            (ByteString key, ByteString end) = OnWire(range.Read(parsed));
            int kind = Array.IndexOf(RolePermissions.Accesses, parsed.GetValue(access));
            AuthRoleGrantPermissionRequest request = new()
            {
                Name = parsed.GetValue(role)!,
                Perm = new()
                {
                    PermType = (Permission.Types.Type)kind,
                    Key = key,
                    RangeEnd = end,
                },
            };
            Permission? before = (await RolePermissions.ReadAsync(session, request.Name)).Permissions.FirstOrDefault(
                one => one.Key == key && one.RangeEnd == end
            );
            int code = await session.ChangeAuthAsync(new("grant", null, request.Name), (auth, call) =>
                auth.RoleGrantPermissionAsync(request, call)
            );
            if (before is not null && before.PermType != request.Perm.PermType)
            {
                session.Note(
                    $"note: {parsed.GetValue(access)} replaces {RolePermissions.Accesses[(int)before.PermType]} for these keys"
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
            (ByteString key, ByteString end) = OnWire(range.Read(parsed));
            AuthRoleRevokePermissionRequest request = new()
            {
                Role = parsed.GetValue(role),
                Key = key,
                RangeEnd = end,
            };
            return session.ChangeAuthAsync(new("revoke", null, request.Role), (auth, call) =>
                auth.RoleRevokePermissionAsync(request, call)
            );
        });
    }

    private static Task<int> RemoveAsync(CommandSession session, string name) =>
        session.ChangeAuthAsync(new("remove", null, name), (auth, call) =>
            auth.RoleDeleteAsync(new() { Role = name }, call)
        );

    private Command WithName(Command command, Func<CommandSession, string, Task<int>> action)
    {
        command.Add(role);
        return common.SetAction(command, (parsed, session) => action(session, parsed.GetValue(role)!));
    }

    private static (ByteString Key, ByteString End) OnWire(Store.KeyRange keys) =>
        (ByteString.CopyFrom(keys.Start.Span), ByteString.CopyFrom(keys.End.Span));
}
