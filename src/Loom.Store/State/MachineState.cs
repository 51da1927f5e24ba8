using Loom.Raft;

namespace Loom.Store.State;

/// <summary>
/// Everything of the machine's state that is not a record: the one place where it is gathered, so that a checkpoint, a
/// snapshot's header and a backup cannot forget a part of it.
/// What a later version adds goes here with the next format. Equal states have equal bytes:
/// <code>
///   0 u8 format = 6 | 1 i64 revision | 9 i64 compacted revision (-1: never) | 17 i64 epoch
/// 25 u32 length of the table of alarms | 29 u32 length of the table of leases | 33 u32 number of times
/// 37 i64 erase revision | 45 the times (<see cref="RevisionTimes"/>) | the alarms (<see cref="AlarmTable"/>) | the leases
/// (<see cref="AllLeases"/>) | users and roles (<see cref="AuthStateCodec"/>)
/// </code>
/// Format 7 is written only during an import, and ends with the <see cref="ImportState"/>.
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
    private const byte FormatWithImport = 7;
    private const byte Format = 6;
    private const int HeaderBytes = 45;
    private const int TimeBytes = 16;

    /// <summary>A store that nothing was written to: revision 1, as in etcd.</summary>
    public static MachineState Initial { get; } = new(1, -1, AlarmTable.Empty, AllLeases.Empty, AuthState.Initial);

    /// <summary>Null: no import runs.</summary>
    public ImportState? Import { get; init; }

    /// <summary>When the revisions were made.</summary>
    public IReadOnlyList<RevisionTime> Times { get; init; } = [];

    /// <summary>What a compaction at this revision drops must be in no replica's files (S11). It is 0 if nothing was erased.</summary>
    public long EraseRevision { get; init; }

    public byte[] Encode()
    {
        (int alarmBytes, int leaseBytes) = (Alarms.EncodedBytes, Leases.EncodedBytes);
        WireWriter writer = new(
            HeaderBytes
                + (Times.Count * TimeBytes)
                + alarmBytes
                + leaseBytes
                + Auth.EncodedBytes
                + ImportState.EncodedBytes
        );
        writer.Byte(Import is null ? Format : FormatWithImport);
        writer.Int64(Revision);
        writer.Int64(CompactRevision);
        writer.Int64(Epoch);
        writer.Int32(alarmBytes);
        writer.Int32(leaseBytes);
        writer.Int32(Times.Count);
        writer.Int64(EraseRevision);
        RevisionTimes.Encode(Times, writer);
        Alarms.Encode(writer);
        Leases.Encode(writer);
        writer.Bytes(Auth.Encode());
        Import?.Encode(writer);
        return writer.Written.ToArray();
    }

    /// <exception cref="RaftException">CannotOpen: a newer version wrote it. Corruption: it is damaged.</exception>
    public static MachineState Decode(ReadOnlySpan<byte> bytes) => StateErrors.Read(Part, bytes, Read);

    private static MachineState Read(ref WireReader reader)
    {
        byte format = reader.Byte();
        if (format is not (Format or FormatWithImport))
        {
            throw StateErrors.OtherFormat(Part, format, $"{Format} and {FormatWithImport}");
        }

        (long revision, long compacted, long epoch) = (reader.Int64(), reader.Int64(), reader.Int64());
        if (revision < 1 || compacted < -1 || compacted > revision || epoch < 0)
        {
            throw Damaged($"revision {revision}, compacted {compacted}, epoch {epoch}");
        }

        (int alarmBytes, int leaseBytes) = (reader.Int32(), reader.Int32());
        int timeCount = reader.Int32();
        long erased = reader.Int64();
        if (erased < 0 || erased > Math.Max(0, compacted))
        {
            throw Damaged($"compacted {compacted}, erased {erased}");
        }

        RevisionTime[] times = RevisionTimes.Read(ref reader, timeCount, revision)
            ?? throw Damaged("the times of its revisions");
        ReadOnlySpan<byte> alarms = reader.Take(alarmBytes);
        ReadOnlySpan<byte> leases = reader.Take(leaseBytes);
        ReadOnlySpan<byte> auth = reader.Take(reader.Remaining - (format == Format ? 0 : ImportState.EncodedBytes));
        return new MachineState(
            revision,
            compacted,
            AlarmTable.Decode(alarms),
            AllLeases.Decode(leases),
            AuthStateCodec.Decode(auth),
            epoch
        )
        {
            Times = times,
            EraseRevision = erased,
            Import = format == Format ? null : ImportState.Read(ref reader),
        };
    }

    private static RaftException Damaged(string what) => StateErrors.Damaged(Part, what);
}
