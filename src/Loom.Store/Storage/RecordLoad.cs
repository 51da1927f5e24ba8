using Loom.Store.Mvcc;

namespace Loom.Store.Storage;

/// <summary>
/// Finds the records of a checkpoint: from their hints, and from the records themselves where hints are missing. Damage
/// does not end it. The sums of the checkpoint decide whether all that counts was found (S5). It changes nothing.
/// </summary>
internal sealed class RecordLoad
{
    private readonly HintFiles hints;
    private readonly Action<IRecordRebuild, RecordAddresses>? addMissing;
    private string? firstDamage;
    private bool hasUsedHints;

    /// <param name="directory">Of the checkpoint's generation.</param>
    /// <param name="checkpoint">What is opened.</param>
    /// <param name="name">Its file.</param>
    /// <param name="rebuild">Makes what sees every record. It may be called twice.</param>
    /// <param name="addMissing">Shows the rebuild further records, after those that were found.</param>
    /// <exception cref="LoomException">Corruption: the files are not what the checkpoint was taken of.</exception>
    public RecordLoad(
        string directory,
        CheckpointFile checkpoint,
        string name,
        Func<IRecordRebuild> rebuild,
        Action<IRecordRebuild, RecordAddresses>? addMissing = null
    )
    {
        this.addMissing = addMissing;
        hints = new(directory, checkpoint.SegmentBytes);
        Scan = new(Path.Combine(directory, FasterRecordStore.FileName), checkpoint.PageBytes, checkpoint.SegmentBytes);
        Extent = LogExtent.Of(name, checkpoint);
        try
        {
            Addresses = Run(rebuild(), checkpoint.PageBytes);
        }
        catch (LoomException e) when (hasUsedHints && e.Code == LoomErrorCode.Corruption)
        {
            HasWrongHints = true;
            Addresses = Run(rebuild(), checkpoint.PageBytes);
        }
    }

    public LogExtent Extent { get; }

    public RecordAddresses Addresses { get; }

    public RecordLogScan Scan { get; }

    /// <summary>The records fit the checkpoint, and the hints do not.</summary>
    public bool HasWrongHints { get; }

    /// <summary>The records from an address on that are not intact.</summary>
    /// <param name="from">The begin of the checkpoint, or of a page.</param>
    /// <param name="stubs">Gets those that are stored as stubs.</param>
    public List<RecordKey> FindDamaged(long from, List<RecordKey> stubs)
    {
        List<RecordKey> damaged = [];
        for (long until; from < Extent.End; from = until)
        {
            until = Math.Min(Extent.End, Scan.EndOfPage(from));
            damaged.AddRange(Scan.FindDamaged(from, until, Addresses, Addresses.StubsTo(stubs)));
        }

        return damaged;
    }

    /// <summary>The stubs of those records that have hints.</summary>
    public Dictionary<RecordKey, byte[]> Describe(IReadOnlyList<RecordKey> records) =>
        hints.Describe(records, Addresses);

    private RecordAddresses Run(IRecordRebuild rebuild, int pageBytes)
    {
        if (rebuild.WantsPreview && !HasWrongHints)
        {
            ReadAll((long _, RecordKey at, in RecordHeader header, RecordMark _) => rebuild.Preview(at, header));
        }

        RecordAddresses addresses = new(pageBytes, rebuild.ExpectedRecords) { Begin = Extent.Begin };
        ReadAll(Add);
        addMissing?.Invoke(rebuild, addresses);
        Finish(rebuild);
        return addresses;

        void Add(long address, RecordKey at, in RecordHeader header, RecordMark mark)
        {
            rebuild.Add(at, header, mark);
            addresses.Set(at, address);
        }
    }

    private void ReadAll(RecordVisitor visit)
    {
        if (HasWrongHints)
        {
            ReadRecords(Extent.Begin, Extent.End);
        }
        else
        {
            hints.Read(Extent.Begin, Extent.End, VisitHint, ReadRecords);
        }

        void ReadRecords(long from, long until) =>
            Scan.Run(
                from,
                until,
                (address, at, stored) =>
                    visit(address, at, RecordCodec.ReadHeader(at, stored.Span), RecordPieces.MarkOf(at, stored.Span)),
                (damage, _) => firstDamage ??= Scan.Describe(damage)
            );

        void VisitHint(long address, RecordKey at, in RecordHeader header, RecordMark mark)
        {
            hasUsedHints = true;
            visit(address, at, header, mark);
        }
    }

    private void Finish(IRecordRebuild rebuild)
    {
        try
        {
            rebuild.Finish();
        }
        catch (LoomException e) when (e.Code == LoomErrorCode.Corruption && firstDamage is not null)
        {
            throw new LoomException(
                e.Code,
                $"A record without hints is damaged in {firstDamage}. So {e.Text}",
                inner: e
            );
        }
    }
}
