using Loom.Raft;
using Loom.Store.Mvcc;

namespace Loom.Store.State;

/// <summary>
/// All of the replicated state that is not a record. It is gathered in this one place, so that a checkpoint, a snapshot
/// or a backup cannot forget a part of it.
/// </summary>
/// <remarks>
/// <para>What a later version adds goes here, with the next format. The encoding is little-endian, and equal states
/// have equal bytes:</para>
/// <code>
///  0 u8 format = 14 | 1 i64 revision | 9 i64 compacted revision (-1 if never) | 17 i64 epoch
/// 25 u32 length of the alarms | 29 u32 length of the leases | 33 u32 number of times | 37 i64 erase revision
/// 45 the times (RevisionTimes) | the alarms (AlarmTable) | the leases (AllLeases)
///    i64 written bytes | the indexes and shapes (CatalogCodec) | the users (AuthStateCodec)
/// </code>
/// <para>Format 15 is written only during an import, and ends with the <see cref="ImportState"/>. There is no checksum
/// here, because the checkpoint's file or the snapshot's manifest that holds these bytes is verified as a whole before
/// they are read.</para>
/// </remarks>
/// <param name="Revision">The newest revision.</param>
/// <param name="CompactRevision">The revision below which the history is gone.</param>
/// <param name="Alarms">The active alarms.</param>
/// <param name="Leases">The granted leases.</param>
/// <param name="Auth">The users and roles.</param>
/// <param name="Epoch">Grows each time that the state is restored from a backup into a new cluster (decision 0014).
/// Revisions of different epochs do not belong to one history.</param>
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
    private const byte FormatWithImport = 15;
    private const byte Format = 14;
    private const int HeaderBytes = 45;
    private const int TimeBytes = 24;

    /// <summary>The state of a store to which nothing was written. As in etcd, it has revision 1.</summary>
    public static MachineState Initial { get; } = new(1, -1, AlarmTable.Empty, AllLeases.Empty, AuthState.Initial);

    /// <summary>The progress of the running import from etcd, or null if there is none.</summary>
    public ImportState? Import { get; init; }

    /// <summary>The dates at which the revisions were made.</summary>
    public IReadOnlyList<RevisionTime> Times { get; init; } = [];

    /// <summary>
    /// The revision of the last erase, or 0 if there was none. What a compaction at this revision drops must not stay
    /// in any replica's files (rule S11).
    /// </summary>
    public long EraseRevision { get; init; }

    /// <summary>The secondary indexes and the shapes of maps.</summary>
    public Catalog Catalog { get; init; } = Catalog.Empty;

    /// <summary>
    /// The size of all records, index entries and lines of the catalog that were ever added. By its growth, apply knows how much of a
    /// proposer's room other commands have taken meanwhile (<see cref="Model.WorkBudget.MaxStateBytes"/>).
    /// </summary>
    public long WrittenBytes { get; init; }

    /// <summary>The exact size of the encoding. That can be 60 MiB, so its buffer should not grow or be copied.</summary>
    public int EncodedBytes =>
        HeaderBytes
        + (Times.Count * TimeBytes)
        + Alarms.EncodedBytes
        + Leases.EncodedBytes
        + sizeof(long)
        + CatalogCodec.EncodedBytes(Catalog)
        + Auth.EncodedBytes
        + (Import is null ? 0 : ImportState.EncodedBytes);

    public byte[] Encode()
    {
        WireWriter writer = new(EncodedBytes);
        Encode(writer);
        return writer.Finish();
    }

    public void Encode(WireWriter writer)
    {
        writer.Byte(Import is null ? Format : FormatWithImport);
        writer.Int64(Revision);
        writer.Int64(CompactRevision);
        writer.Int64(Epoch);
        writer.Int32(Alarms.EncodedBytes);
        writer.Int32(Leases.EncodedBytes);
        writer.Int32(Times.Count);
        writer.Int64(EraseRevision);
        RevisionTimes.Encode(Times, writer);
        Alarms.Encode(writer);
        Leases.Encode(writer);
        writer.Int64(WrittenBytes);
        CatalogCodec.Write(writer, Catalog.All, Catalog.AllShapes);
        writer.Bytes(Auth.Encode());
        Import?.Encode(writer);
    }

    /// <summary>Decodes the state from a checkpoint or snapshot.</summary>
    /// <exception cref="RaftException">CannotOpen if a newer version wrote it, or Corruption if it is
    /// damaged.</exception>
    public static MachineState Decode(ReadOnlySpan<byte> bytes) => StateErrors.Read(Part, bytes, Read);

    private static MachineState Read(ref WireReader reader)
    {
        byte format = reader.Byte();
        if (format is not (Format or FormatWithImport))
        {
            throw Raft.Model.OtherVersion.OfFormat(Part, format, FormatWithImport);
        }

        long revision = reader.Int64();
        long compacted = reader.Int64();
        long epoch = reader.Int64();
        if (revision < 1 || compacted < -1 || compacted > revision || epoch < 0)
        {
            throw Damaged($"revision {revision}, compacted {compacted}, epoch {epoch}");
        }

        int alarmBytes = reader.Int32();
        int leaseBytes = reader.Int32();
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
        long writtenBytes = reader.Int64();
        Catalog catalog = CatalogCodec.Read(ref reader);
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
            Catalog = catalog,
            WrittenBytes = writtenBytes,
            EraseRevision = erased,
            Import = format == Format ? null : ImportState.Read(ref reader),
        };
    }

    private static RaftException Damaged(string what) => StateErrors.Damaged(Part, what);
}
