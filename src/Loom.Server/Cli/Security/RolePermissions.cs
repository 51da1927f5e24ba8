using Google.Protobuf;
using Loom.Client.Protos.Etcd;
using Loom.Server.Cli.Shell;
using KeyRange = Loom.Store.KeyRange;

namespace Loom.Server.Cli.Security;

/// <summary>What a role permits. Each range is shown as <c>loom role revoke</c> takes it.</summary>
internal sealed record RolePermissions(string Name, IReadOnlyList<Permission> Permissions)
{
    /// <summary>The names of <see cref="Permission.Types.Type"/>, in its order.</summary>
    public static readonly string[] Accesses = ["read", "write", "readwrite"];

    private static readonly ByteString Zero = ByteString.CopyFrom(0);

    public static async Task<RolePermissions> ReadAsync(CommandSession session, string role)
    {
        // The role root need not be added, and what it was granted does not limit it.
        if (role == AuthCalls.Root)
        {
            return new(
                role,
                [
                    new()
                    {
                        PermType = Permission.Types.Type.Readwrite,
                        Key = Zero,
                        RangeEnd = Zero,
                    },
                ]
            );
        }

        AuthRoleGetResponse found = await session.ReadAuthAsync(
            (auth, call) => auth.RoleGetAsync(new() { Role = role }, call)
        );
        return new(role, found.Perm);
    }

    public static void Write(DataWriter data, IEnumerable<RolePermissions> roles) =>
        data.Table(
            ["ROLE", "ACCESS", "KEYS"],
            [
                .. roles.SelectMany(role =>
                    role.Permissions.Select(one => (string[])[role.Name, Accesses[(int)one.PermType], Text(one)])
                        .DefaultIfEmpty([role.Name, "none", ""])
                ),
            ]
        );

    public RoleOutput Json() => new(Name, [.. Permissions.Select(Json)]);

    private static PermissionOutput Json(Permission permission)
    {
        (string range, ByteString key) = Shape(permission);
        ByteString? end = range == "range" ? permission.RangeEnd : null;
        return new(
            Accesses[(int)permission.PermType],
            range,
            DataWriter.TryText(key.Memory),
            DataWriter.TryBinary(key.Memory),
            end is null ? null : DataWriter.TryText(end.Memory),
            end is null ? null : DataWriter.TryBinary(end.Memory)
        );
    }

    private static string Text(Permission permission)
    {
        (string range, ByteString key) = Shape(permission);
        string first = key.IsEmpty ? "''" : DataWriter.Printable(key.Memory);
        return range switch
        {
            "key" => first,
            "range" => $"{first} {DataWriter.Printable(permission.RangeEnd.Memory)}",
            _ => $"{first} --{range}",
        };
    }

    private static (string Range, ByteString Key) Shape(Permission permission)
    {
        (ByteString key, ByteString end) = (permission.Key, permission.RangeEnd);
        return end.IsEmpty ? ("key", key)
            : end == Zero ? (key == Zero ? ("prefix", ByteString.Empty) : ("from-key", key))
            : end.Span.SequenceEqual(KeyRange.Prefix(key.Memory).End.Span) ? ("prefix", key)
            : ("range", key);
    }
}
