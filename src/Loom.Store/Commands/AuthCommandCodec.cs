using System.Text;
using Loom.Core.Commands;
using Loom.Core.Model;
using Loom.Store.Model;
using MessagePack;
using SerializerFoundation;

namespace Loom.Store.Commands;

/// <summary>
/// Encodes and decodes the bodies of the commands for users, roles, tokens and the audit feed.
/// <see cref="CommandWriter"/> writes the fields that all commands share.
/// </summary>
/// <remarks>
/// <code>
/// switch     = [ flags ]                           flags: 1 enables
/// user add   = [ flags, name, hash ]               flags: 1 has a password
/// user del   = [ name ]
/// password   = [ name, hash ]
/// user role  = [ flags, user, role ]               flags: 1 grants
/// role       = [ flags, name ]                     flags: 1 adds
/// permission = [ flags, role, kind, start, end ]   flags: 1 grants
/// token      = [ user, digest, auth revision ]
/// uses       = [ [ user, digest, auth revision, index ]… ]
/// audit note = [ operation, actor, user, member, text ]
/// </code>
/// <para>Names and hashes have MessagePack's bin type, and names are in UTF-8.</para>
/// </remarks>
internal static class AuthCommandCodec
{
    public const int DigestBytes = 32;

    private static readonly UTF8Encoding Utf8 = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    public static void Write(ref BufferWriterWriteBuffer writer, Command command)
    {
        switch (command)
        {
            case AuthSwitchCommand one:
                writer.WriteArrayHeader(1);
                writer.WriteInt32(one.Enables ? 1 : 0);
                break;
            case UserAddCommand user:
                writer.WriteArrayHeader(3);
                writer.WriteInt32(user.HasPassword ? 1 : 0);
                WriteName(ref writer, user.Name);
                writer.WriteBinary(user.PasswordHash.Span);
                break;
            case UserDeleteCommand user:
                writer.WriteArrayHeader(1);
                WriteName(ref writer, user.Name);
                break;
            case UserPasswordCommand user:
                writer.WriteArrayHeader(2);
                WriteName(ref writer, user.Name);
                writer.WriteBinary(user.PasswordHash.Span);
                break;
            case UserRoleCommand role:
                writer.WriteArrayHeader(3);
                writer.WriteInt32(role.Grants ? 1 : 0);
                WriteName(ref writer, role.User);
                WriteName(ref writer, role.Role);
                break;
            case RoleCommand role:
                writer.WriteArrayHeader(2);
                writer.WriteInt32(role.Adds ? 1 : 0);
                WriteName(ref writer, role.Name);
                break;
            case RolePermissionCommand role:
                writer.WriteArrayHeader(5);
                writer.WriteInt32(role.Grants ? 1 : 0);
                WriteName(ref writer, role.Role);
                writer.WriteByte((byte)role.Permission.Kind);
                writer.WriteBinary(role.Permission.Range.Start.Span);
                writer.WriteBinary(role.Permission.Range.End.Span);
                break;
            case AuthenticateCommand token:
                writer.WriteArrayHeader(3);
                WriteName(ref writer, token.User);
                writer.WriteBinary(token.TokenDigest.Span);
                writer.WriteInt64(token.AuthRevision);
                break;
            case TokenUseCommand uses:
                writer.WriteArrayHeader(uses.Uses.Count);
                foreach (TokenUse use in uses.Uses)
                {
                    writer.WriteArrayHeader(4);
                    WriteName(ref writer, use.Token.User);
                    writer.WriteBinary(use.Digest.Span);
                    writer.WriteInt64(use.Token.Revision);
                    writer.WriteInt64(use.Token.Index);
                }

                break;
            case AuditNoteCommand note:
                writer.WriteArrayHeader(5);
                WriteName(ref writer, note.Operation);
                writer.WriteByte((byte)note.Actor);
                WriteName(ref writer, note.User);
                WriteName(ref writer, note.Member);
                WriteName(ref writer, note.Text);
                break;
            default:
                throw new ArgumentOutOfRangeException(nameof(command));
        }
    }

    /// <summary>
    /// Decodes the body of a command, or returns null if its kind is not one that this class handles.
    /// </summary>
    public static Command? Read(ref SliceReader reader, int kind)
    {
        switch (kind)
        {
            case (int)CommandKind.AuthSwitch:
                CommandFields.Expect(ref reader, 1, "switch");
                return new AuthSwitchCommand(ReadFlag(ref reader));
            case (int)CommandKind.UserAdd:
                CommandFields.Expect(ref reader, 3, "user");
                bool hasPassword = ReadFlag(ref reader);
                return new UserAddCommand(ReadName(ref reader), ReadHash(ref reader), hasPassword);
            case (int)CommandKind.UserDelete:
                CommandFields.Expect(ref reader, 1, "user");
                return new UserDeleteCommand(ReadName(ref reader));
            case (int)CommandKind.UserPassword:
                CommandFields.Expect(ref reader, 2, "password");
                return new UserPasswordCommand(ReadName(ref reader), ReadHash(ref reader));
            case (int)CommandKind.UserRole:
                CommandFields.Expect(ref reader, 3, "role of a user");
                return new UserRoleCommand(ReadFlag(ref reader), ReadName(ref reader), ReadName(ref reader));
            case (int)CommandKind.Role:
                CommandFields.Expect(ref reader, 2, "role");
                return new RoleCommand(ReadFlag(ref reader), ReadName(ref reader));
            case (int)CommandKind.RolePermission:
                CommandFields.Expect(ref reader, 5, "permission");
                bool grants = ReadFlag(ref reader);
                string role = ReadName(ref reader);
                byte permission = reader.ReadByte();
                return permission <= (byte)PermissionKind.ReadWrite
                    ? new RolePermissionCommand(
                        grants,
                        role,
                        new Permission((PermissionKind)permission, CommandFields.ReadRange(ref reader))
                    )
                    : throw new CommandFormatException(
                        $"Permission kind {permission} is not known to this version.",
                        isUnknownVersion: true
                    );
            case (int)CommandKind.Authenticate:
                CommandFields.Expect(ref reader, 3, "token");
                return new AuthenticateCommand(ReadName(ref reader), ReadDigest(ref reader), reader.ReadInt64());
            case (int)CommandKind.TokenUse:
                return new TokenUseCommand(ReadUses(ref reader));
            case (int)CommandKind.AuditNote:
                CommandFields.Expect(ref reader, 5, "audit note");
                return new AuditNoteCommand(
                    ReadName(ref reader),
                    (AuditActor)reader.ReadByte(),
                    ReadName(ref reader),
                    ReadName(ref reader),
                    ReadName(ref reader)
                );
            default:
                return null;
        }
    }

    public static void WriteName(ref BufferWriterWriteBuffer writer, string name) =>
        writer.WriteBinary(Encoding.UTF8.GetBytes(name));

    public static string ReadName(ref SliceReader reader)
    {
        // The decoder accepts the greatest length that was ever proposed. A name that is merely too long for a user is
        // then refused by a rule, and not as a damaged command.
        ReadOnlyMemory<byte> name = CommandFields.ReadBytes(ref reader);
        return name.Length <= CommandLimits.MaxNameBytes
            ? Utf8.GetString(name.Span)
            : throw new CommandFormatException(
                $"A name of {name.Length} bytes; at most {CommandLimits.MaxNameBytes} are decoded."
            );
    }

    private static TokenUse[] ReadUses(ref SliceReader reader)
    {
        TokenUse[] uses = new TokenUse[CommandFields.ReadCount(ref reader, CommandLimits.MaxTokenUses)];
        for (int i = 0; i < uses.Length; i++)
        {
            CommandFields.Expect(ref reader, 4, "use of a token");
            string user = ReadName(ref reader);
            uses[i] = new TokenUse(
                ReadDigest(ref reader),
                new KnownToken(user, reader.ReadInt64(), reader.ReadInt64())
            );
        }

        return uses;
    }

    private static bool ReadFlag(ref SliceReader reader) => CommandFields.ReadFlags(ref reader, 1) != 0;

    private static ReadOnlyMemory<byte> ReadHash(ref SliceReader reader)
    {
        ReadOnlyMemory<byte> hash = CommandFields.ReadBytes(ref reader);

        // Copy the hash, because it stays in the state and must not keep the entry in memory.
        return hash.Length <= AuthLimits.MaxHashBytes
            ? hash.ToArray()
            : throw new CommandFormatException(
                $"A hash of {hash.Length} bytes; at most {AuthLimits.MaxHashBytes} are decoded."
            );
    }

    private static ReadOnlyMemory<byte> ReadDigest(ref SliceReader reader)
    {
        ReadOnlyMemory<byte> digest = CommandFields.ReadBytes(ref reader);
        return digest.Length == DigestBytes
            ? digest
            : throw new CommandFormatException($"A digest of {digest.Length} bytes; it has {DigestBytes}.");
    }
}
