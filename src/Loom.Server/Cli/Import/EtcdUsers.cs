using System.Buffers.Binary;
using Google.Protobuf;
using Loom.Core.Model;
using Loom.Etcd.Protos;
using Loom.Raft;
using Loom.Store.State;
using AuthRole = Loom.Store.State.AuthRole;
using Permission = Loom.Administration.Permission;

namespace Loom.Server.Cli.Import;

/// <summary>
/// Converts the users and roles in a snapshot of etcd into Loom's form. Passwords carry over, because both hash them
/// with bcrypt.
/// </summary>
internal static class EtcdUsers
{
    public static AuthState Read(BoltFile file)
    {
        long revision = 1;
        bool isEnabled = false;
        foreach ((ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value) in file.Bucket("auth"))
        {
            isEnabled |= key.Span.SequenceEqual("authEnabled"u8) && value.Span is [1];
            if (key.Span.SequenceEqual("authRevision"u8) && value.Length == 8)
            {
                revision = Math.Max(1, BinaryPrimitives.ReadInt64BigEndian(value.Span));
            }
        }

        AuthUser[] users =
        [
            .. file.Bucket("authUsers")
                .Select(pair => User(StoredUser.Parser.ParseFrom(pair.Value.Span)))
                .OrderBy(user => user.Name, StringComparer.Ordinal),
        ];
        AuthRole[] roles =
        [
            .. file.Bucket("authRoles")
                .Select(pair => Role(StoredRole.Parser.ParseFrom(pair.Value.Span)))
                .OrderBy(role => role.Name, StringComparer.Ordinal),
        ];
        return Checked(new AuthState(isEnabled, revision, 0, users, roles));
    }

    private static AuthUser User(StoredUser user) =>
        new(
            user.Name.ToStringUtf8(),
            user.PasswordHash.Memory,
            user.Options?.NoPassword != true,
            1,
            [.. user.Roles.Distinct().Order(StringComparer.Ordinal)]
        );

    /// <summary>
    /// Converts a role so that it permits the same. etcd may list a range twice, or a range without keys. Loom holds
    /// each range once, and no empty one.
    /// </summary>
    private static AuthRole Role(StoredRole role)
    {
        List<Permission> permissions =
        [
            .. role
                .Permissions.GroupBy(one => (Key: Start(one.Key, one.RangeEnd), one.RangeEnd))
                .Select(same => new Permission(
                    same.DistinctBy(one => one.PermType).ToArray() is [var only]
                        ? (PermissionKind)only.PermType
                        : PermissionKind.ReadWrite,
                    new KeyRange(same.Key.Key.Memory, same.Key.RangeEnd.Memory)
                ))
                .Where(one => !one.Range.Start.IsEmpty && !one.Range.IsEmpty()),
        ];
        permissions.Sort(static (x, y) => AuthStateCodec.Compare(x.Range, y.Range));
        return new(role.Name.ToStringUtf8(), permissions);
    }

    /// <summary>
    /// Returns the start of a permission's range. No key is empty, so a range from the empty key starts at the smallest
    /// key.
    /// </summary>
    private static ByteString Start(ByteString key, ByteString end) =>
        key.IsEmpty && !end.IsEmpty ? ByteString.CopyFrom(0) : key;

    /// <summary>
    /// Checks etcd's converted users and roles against Loom's limits, by encoding and decoding them. The members decode
    /// them in the same way, and would otherwise refuse the last request of the import.
    /// </summary>
    private static AuthState Checked(AuthState state)
    {
        try
        {
            return AuthStateCodec.Decode(state.Encode());
        }
        catch (Exception exception) when (exception is RaftException or ArgumentException or OverflowException)
        {
            throw CommandException.Failure(
                "etcd has users or roles beyond Loom's limits. Nothing was changed",
                $"Loom takes {AuthLimits.MaxUsers} users and roles, names of {AuthLimits.MaxNameBytes} bytes, and {AuthLimits.MaxPermissions} permissions for a role"
            );
        }
    }
}
