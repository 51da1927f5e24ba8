using System.Text;
using System.Text.Unicode;
using Loom.Core.Model;
using Loom.Raft;

namespace Loom.Store.State;

/// <summary>Encodes the users and roles for a checkpoint or snapshot. Equal states have equal bytes.</summary>
/// <remarks>
/// <code>
/// state:       0 u8 format = 1 | 1 u8 flags (1 = enabled) | 2 i64 revision | 10 i64 revision when enabled
///              | 18 u32 number of users | 22 u32 number of roles | the users | the roles
/// user:        name | u8 flags (1 = has a password) | i64 revision of the password | u8 length, its hash
///              | u16 number of roles | their names, ascending
/// role:        name | u16 number of permissions | the permissions
/// permission:  u8 kind | u16 length, start of the range | u16 length, end of the range
/// name:        u16 length, UTF-8
/// </code>
/// <para>The encoding is little-endian, and has no checksum of its own (see <see cref="State.MachineState"/>).</para>
/// </remarks>
internal static class AuthStateCodec
{
    private const string Part = "The table of users and roles";
    private const byte Format = 1;
    private const byte Enabled = 1;
    private const byte HasPassword = 1;
    private const int HeaderBytes = 26;

    public static int Size(AuthState state)
    {
        int size = HeaderBytes;
        foreach (AuthUser user in state.Users)
        {
            size += NameBytes(user.Name) + 1 + 8 + 1 + user.PasswordHash.Length + 2;
            foreach (string role in user.Roles)
            {
                size += NameBytes(role);
            }
        }

        foreach (AuthRole role in state.Roles)
        {
            size += NameBytes(role.Name) + 2;
            foreach (Permission permission in role.Permissions)
            {
                size += 1 + 2 + permission.Range.Start.Length + 2 + permission.Range.End.Length;
            }
        }

        return size;
    }

    public static byte[] Encode(AuthState state)
    {
        WireWriter writer = new(state.EncodedBytes);
        writer.Byte(Format);
        writer.Byte(state.IsEnabled ? Enabled : (byte)0);
        writer.Int64(state.Revision);
        writer.Int64(state.EnabledRevision);
        writer.UInt32((uint)state.Users.Count);
        writer.UInt32((uint)state.Roles.Count);
        foreach (AuthUser user in state.Users)
        {
            writer.ShortText(user.Name);
            writer.Byte(user.HasPassword ? HasPassword : (byte)0);
            writer.Int64(user.CredentialsRevision);
            writer.Byte((byte)user.PasswordHash.Length);
            writer.Bytes(user.PasswordHash.Span);
            writer.UInt16(user.Roles.Count);
            foreach (string role in user.Roles)
            {
                writer.ShortText(role);
            }
        }

        foreach (AuthRole role in state.Roles)
        {
            writer.ShortText(role.Name);
            writer.UInt16(role.Permissions.Count);
            foreach (Permission permission in role.Permissions)
            {
                writer.Byte((byte)permission.Kind);
                writer.ShortBlob(permission.Range.Start.Span);
                writer.ShortBlob(permission.Range.End.Span);
            }
        }

        return writer.Written.ToArray();
    }

    /// <summary>Decodes the users and roles from a checkpoint or snapshot.</summary>
    /// <exception cref="RaftException">CannotOpen if a newer version wrote them, or Corruption if they are
    /// damaged.</exception>
    public static AuthState Decode(ReadOnlySpan<byte> bytes) => StateErrors.Read(Part, bytes, Read);

    private static AuthState Read(ref WireReader reader)
    {
        int length = reader.Remaining;
        StateErrors.RequireFormat(Part, reader.Byte(), Format);
        if (length is < HeaderBytes or > AuthLimits.MaxBytes)
        {
            throw Damaged($"{length} bytes");
        }

        byte flags = reader.Byte();
        if ((flags & ~Enabled) != 0)
        {
            throw StateErrors.Unknown($"The table of users and roles has flags {flags}");
        }

        long revision = reader.Int64();
        long enabledRevision = reader.Int64();
        uint users = reader.UInt32();
        uint roles = reader.UInt32();
        if (
            revision < 1
            || enabledRevision < 0
            || enabledRevision > revision
            || users > AuthLimits.MaxUsers
            || roles > AuthLimits.MaxRoles
        )
        {
            throw Damaged($"revision {revision}, enabled at {enabledRevision}, {users} users, {roles} roles");
        }

        AuthUser[] foundUsers = new AuthUser[users];
        for (int i = 0; i < foundUsers.Length; i++)
        {
            foundUsers[i] = ReadUser(ref reader, revision);
            RequireOrder(i > 0 ? foundUsers[i - 1].Name : null, foundUsers[i].Name);
        }

        AuthRole[] foundRoles = new AuthRole[roles];
        for (int i = 0; i < foundRoles.Length; i++)
        {
            foundRoles[i] = ReadRole(ref reader);
            RequireOrder(i > 0 ? foundRoles[i - 1].Name : null, foundRoles[i].Name);
        }

        return new AuthState(flags == Enabled, revision, enabledRevision, foundUsers, foundRoles);
    }

    private static AuthUser ReadUser(ref WireReader reader, long revision)
    {
        string name = ReadName(ref reader);
        byte flags = reader.Byte();
        long credentials = reader.Int64();
        byte[] hash = reader.Take(AtMost(AuthLimits.MaxHashBytes, reader.Byte())).ToArray();
        string[] roles = new string[AtMost(AuthLimits.MaxRolesOfUser, reader.UInt16())];
        for (int i = 0; i < roles.Length; i++)
        {
            roles[i] = ReadName(ref reader);
            RequireOrder(i > 0 ? roles[i - 1] : null, roles[i]);
        }

        return (flags & ~HasPassword) == 0 && credentials >= 1 && credentials <= revision
            ? new AuthUser(name, hash, flags == HasPassword, credentials, roles)
            : throw Damaged($"a user with flags {flags} and a password of revision {credentials}");
    }

    private static AuthRole ReadRole(ref WireReader reader)
    {
        string name = ReadName(ref reader);
        Permission[] permissions = new Permission[AtMost(AuthLimits.MaxPermissions, reader.UInt16())];
        for (int i = 0; i < permissions.Length; i++)
        {
            byte kind = reader.Byte();
            byte[] start = ReadKey(ref reader);
            byte[] end = ReadKey(ref reader);
            permissions[i] = new Permission((PermissionKind)kind, new KeyRange(start, end));
            if (
                kind > (byte)PermissionKind.ReadWrite
                || start.Length == 0
                || permissions[i].Range.IsEmpty()
                || (i > 0 && Compare(permissions[i - 1].Range, permissions[i].Range) >= 0)
            )
            {
                throw Damaged($"permission {i} of a role");
            }
        }

        return new AuthRole(name, permissions);
    }

    /// <summary>
    /// Compares two ranges by start and then by end, which is the order of the permissions in a role.
    /// </summary>
    public static int Compare(KeyRange x, KeyRange y)
    {
        int order = x.Start.Span.SequenceCompareTo(y.Start.Span);
        return order != 0 ? order : x.End.Span.SequenceCompareTo(y.End.Span);
    }

    private static void RequireOrder(string? previous, string name)
    {
        if (previous is not null && string.CompareOrdinal(previous, name) >= 0)
        {
            throw Damaged("names out of order");
        }
    }

    private static int NameBytes(string name) => 2 + Encoding.UTF8.GetByteCount(name);

    private static RaftException Damaged(string what) => StateErrors.Damaged(Part, what);

    private static int AtMost(int limit, int count) =>
        count <= limit ? count : throw new WireException($"{count} where at most {limit} may be");

    private static byte[] ReadKey(ref WireReader reader) =>
        reader.Take(AtMost(OperationLimits.MaxKeyBytes, reader.UInt16())).ToArray();

    /// <summary>Reads the name of a user or role. The owners of leases have the same encoding.</summary>
    public static string ReadName(ref WireReader reader)
    {
        ReadOnlySpan<byte> name = reader.Take(AtMost(AuthLimits.MaxNameBytes, reader.UInt16()));
        return name.IsEmpty || !Utf8.IsValid(name)
            ? throw new WireException("a name that is empty or no text")
            : Encoding.UTF8.GetString(name);
    }
}
