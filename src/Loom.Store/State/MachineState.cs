using System.Buffers.Binary;
using Loom.Raft;

namespace Loom.Store.State;

/// <summary>
/// Everything of the machine's state that is not a record: the one place where it is gathered, so that a checkpoint, a
/// snapshot's header and a backup cannot forget a part of it.
/// What a later version adds goes here with the next format. Equal states have equal bytes:
/// <code>
///   0 u8 format = 4 | 1 i64 revision | 9 i64 compacted revision (-1: never) | 17 i64 epoch
/// 25 u32 length of the table of alarms | 29 u32 length of the table of leases | 33 the alarms
/// (<see cref="AlarmTable"/>) | the leases (<see cref="AllLeases"/>) | users and roles (<see cref="AuthStateCodec"/>)
/// </code>
/// Format 5 is written only during an import, and ends with the <see cref="ImportState"/>.
/// Little-endian. It has no checksum of its own: whatever
/// holds it (a checkpoint's file, a snapshot's manifest) is checksummed as a whole before this is read.
/// </summary>
/// <param name="Revision">The newest revision.</param>
/// <param name="CompactRevision">History below it is gone.</param>
/// <param name="Alarms">The alarms that are active.</param>
/// <param name="Leases">The leases that are granted.</param>
/// <param name="Auth">Users and roles.</param>
/// <param name="Epoch">Grows whenever the state is taken up again from a backup, in a new cluster (decision 0014):
/// revisions of different epochs are not of one history.</param>
internal sealed record MachineState(
    long Revision,
    long CompactRevision,
    AlarmTable Alarms,
    AllLeases Leases,
    AuthState Auth,
    long Epoch = 0
)
{
    private const string Part = "The store's state";
    private const byte FormatWithImport = 5;
    private const byte Format = 4;
    private const int HeaderBytes = 33;

    /// <summary>A store that nothing was written to: revision 1, as in etcd.</summary>
    public static MachineState Initial { get; } = new(1, -1, AlarmTable.Empty, AllLeases.Empty, AuthState.Initial);

    /// <summary>Null: no import runs.</summary>
    public ImportState? Import { get; init; }

    public byte[] Encode()
    {
        byte[] bytes = new byte[HeaderBytes + Alarms.EncodedBytes + Leases.EncodedBytes + Auth.EncodedBytes];
        bytes[0] = Format;
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(1), Revision);
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(9), CompactRevision);
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(17), Epoch);
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(25), Alarms.EncodedBytes);
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(29), Leases.EncodedBytes);
        Alarms.Encode(bytes.AsSpan(HeaderBytes));
        Leases.Encode(bytes.AsSpan(HeaderBytes + Alarms.EncodedBytes));
        Auth.Encode().CopyTo(bytes.AsSpan(HeaderBytes + Alarms.EncodedBytes + Leases.EncodedBytes));
        if (Import is not null)
        {
            Array.Resize(ref bytes, bytes.Length + ImportState.EncodedBytes);
            bytes[0] = FormatWithImport;
            Import.Encode(bytes.AsSpan(^ImportState.EncodedBytes));
        }

        return bytes;
    }

    /// <exception cref="RaftException">CannotOpen: a newer version wrote it. Corruption: it is damaged.</exception>
    public static MachineState Decode(ReadOnlySpan<byte> bytes)
    {
        if (bytes is [FormatWithImport, ..])
        {
            return bytes.Length < HeaderBytes + ImportState.EncodedBytes
                ? throw Damaged($"{bytes.Length} bytes")
                : Decode([Format, .. bytes[1..^ImportState.EncodedBytes]]) with
                {
                    Import = ImportState.Decode(bytes[^ImportState.EncodedBytes..]),
                };
        }

        if (bytes is [not Format, ..])
        {
            throw StateErrors.OtherFormat(Part, bytes[0], $"{Format} and {FormatWithImport}");
        }

        if (bytes.Length < HeaderBytes)
        {
            throw Damaged($"{bytes.Length} bytes");
        }

        long revision = BinaryPrimitives.ReadInt64LittleEndian(bytes[1..]);
        long compacted = BinaryPrimitives.ReadInt64LittleEndian(bytes[9..]);
        long epoch = BinaryPrimitives.ReadInt64LittleEndian(bytes[17..]);
        if (revision < 1 || compacted < -1 || compacted > revision || epoch < 0)
        {
            throw Damaged($"revision {revision}, compacted {compacted}, epoch {epoch}");
        }

        ReadOnlySpan<byte> tables = bytes[HeaderBytes..];
        ReadOnlySpan<byte> alarms = Take(ref tables, BinaryPrimitives.ReadUInt32LittleEndian(bytes[25..]), "alarms");
        ReadOnlySpan<byte> leases = Take(ref tables, BinaryPrimitives.ReadUInt32LittleEndian(bytes[29..]), "leases");
        return new MachineState(
            revision,
            compacted,
            AlarmTable.Decode(alarms),
            AllLeases.Decode(leases),
            AuthStateCodec.Decode(tables),
            epoch
        );
    }

    private static ReadOnlySpan<byte> Take(ref ReadOnlySpan<byte> tables, uint length, string what)
    {
        if (length > tables.Length)
        {
            throw Damaged($"{what} of {length} bytes in {tables.Length}");
        }

        ReadOnlySpan<byte> taken = tables[..(int)length];
        tables = tables[(int)length..];
        return taken;
    }

    private static RaftException Damaged(string what) => StateErrors.Damaged(Part, what);
}
