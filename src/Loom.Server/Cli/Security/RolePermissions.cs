using Loom.Server.Cli.Shell;

namespace Loom.Server.Cli.Security;

/// <summary>
/// A role with its permissions. Each range is printed in the form that <c>loom role revoke</c> accepts.
/// </summary>
internal sealed record RolePermissions(string Name, IReadOnlyList<Permission> Permissions)
{
    /// <summary>The names of <see cref="PermissionKind"/>, in its order.</summary>
    public static readonly string[] Accesses = ["read", "write", "readwrite"];

    public static async Task<RolePermissions> ReadAsync(CommandSession session, string role)
    {
        // The role root exists without being added, and may do everything, whatever it was granted.
        if (role == AuthCalls.Root)
        {
            return new(role, [new Permission(PermissionKind.ReadWrite, KeyRange.All)]);
        }

        AuthPermissions found = await session.Client.ReadAsync(store =>
            store.Auth.GetRolePermissionsAsync(role, session.CancellationToken)
        );
        return new(role, found.Permissions);
    }

    public static void Write(DataWriter data, IEnumerable<RolePermissions> roles) =>
        data.Table(
            ["ROLE", "ACCESS", "KEYS"],
            [
                .. roles.SelectMany(role =>
                    role.Permissions.Select(one => (string[])[role.Name, Accesses[(int)one.Kind], Text(one)])
                        .DefaultIfEmpty([role.Name, "none", ""])
                ),
            ]
        );

    public RoleOutput Json() => new(Name, [.. Permissions.Select(Json)]);

    private static PermissionOutput Json(Permission permission)
    {
        (string range, ReadOnlyMemory<byte> key) = Shape(permission.Range);
        return new(
            Accesses[(int)permission.Kind],
            range,
            DataWriter.TryText(key),
            DataWriter.TryBinary(key),
            range == "range" ? DataWriter.TryText(permission.Range.End) : null,
            range == "range" ? DataWriter.TryBinary(permission.Range.End) : null
        );
    }

    private static string Text(Permission permission)
    {
        (string range, ReadOnlyMemory<byte> key) = Shape(permission.Range);
        string first = key.IsEmpty ? "''" : DataWriter.Printable(key);
        return range switch
        {
            "key" => first,
            "range" => $"{first} {DataWriter.Printable(permission.Range.End)}",
            _ => $"{first} --{range}",
        };
    }

    private static (string Range, ReadOnlyMemory<byte> Key) Shape(KeyRange keys) =>
        keys.IsSingle ? ("key", keys.Start)
        : keys == KeyRange.All ? ("prefix", ReadOnlyMemory<byte>.Empty)
        : keys == KeyRange.From(keys.Start) ? ("from-key", keys.Start)
        : keys == KeyRange.Prefix(keys.Start) ? ("prefix", keys.Start)
        : ("range", keys.Start);
}
