using Loom.Store.Mvcc;

namespace Loom.Store.Storage;

/// <summary>Finds all records of a checkpoint and their addresses, without changing any file.</summary>
/// <remarks>
/// It reads the hint files, and the records themselves where hints are missing. It continues past damage, because the
/// sums in the checkpoint decide at the end whether every needed record was found (rule S5). If they do not match, it
/// tries once more without the hints.
/// </remarks>
internal sealed class RecordLoad
{
    private readonly HintFiles hints;
    private readonly Action<IRecordRebuild, RecordAddresses>? addMissing;
    private string? firstDamage;
    private bool hasUsedHints;

    /// <summary>Loads the records of a checkpoint.</summary>
    /// <param name="directory">The directory of the checkpoint's generation.</param>
    /// <param name="checkpoint">The checkpoint to load.</param>
    /// <param name="name">The path of the checkpoint file, for error messages.</param>
    /// <param name="rebuild">Creates the object that receives every record. It may be called twice.</param>
    /// <param name="addMissing">Adds further records to the rebuild, after those that were found here.</param>
    /// <exception cref="LoomException">Corruption: the record files do not match the checkpoint.</exception>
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

    /// <summary>
    /// True if the records match the checkpoint, but the hint files, which repeat all but their values, do not.
    /// </summary>
    public bool HasWrongHints { get; }

    /// <summary>
    /// Verifies the checkpoint's records from an address of the record log on, and returns the positions of those that
    /// are damaged.
    /// </summary>
    /// <param name="from">The first address of the checkpoint, or the start of a page.</param>
    /// <param name="stubs">Receives the records that are stored as stubs, without their values.</param>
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

    /// <summary>
    /// Returns all but the value (a stub) of each of these records, from the second copy in the hint files. Records
    /// that those lack are left out.
    /// </summary>
    public Dictionary<RecordKey, byte[]> Describe(IReadOnlyList<RecordKey> records) =>
        hints.Describe(records, Addresses);

    private RecordAddresses Run(IRecordRebuild rebuild, int pageBytes)
    {
        // After a large delete the files hold far more records than the state, and a table that grows wastes memory.
        long stored = 0;
        if (rebuild.WantsPreview && !HasWrongHints)
        {
            ReadAll(Preview);
        }

        RecordAddresses addresses = new(pageBytes, Math.Max(stored, rebuild.ExpectedRecords)) { Begin = Extent.Begin };
        ReadAll(Add);
        addMissing?.Invoke(rebuild, addresses);
        Finish(rebuild);
        return addresses;

        void Preview(long address, RecordKey at, in RecordHeader header, RecordMark mark)
        {
            rebuild.Preview(at, header);
            stored++;
        }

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
