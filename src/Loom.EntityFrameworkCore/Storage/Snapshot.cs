using Loom.Core.Model;
using Loom.Core.Transactions;
using Loom.EntityFrameworkCore.Model;
using Loom.EntityFrameworkCore.Tables;
using Loom.Store.Reads;
using Loom.Store.Rules;

namespace Loom.EntityFrameworkCore.Storage;

/// <summary>Reads the stored rows at one revision of the local replica.</summary>
/// <param name="database">The database.</param>
/// <param name="revision">The revision.</param>
/// <param name="meter">Is charged for the work.</param>
/// <param name="commit">The run of a commit for which it reads, or null. It then also sees the rows that earlier
/// transactions of the same commit group have written (rule X4).</param>
internal sealed class Snapshot(
    LoomDatabase database,
    Revision revision,
    QueryMeter meter,
    TransactionReads? commit = null
)
{
    private const int MaxPageRows = 512;

    /// <summary>The number of rows that a scan reads in the order of the keys, before it tries that of the disk.</summary>
    private const int UsualOrderedRows = 4096;

    /// <summary>The max number of rows that are sorted into the order of the disk together.</summary>
    private const int MaxSweepRows = 1 << 20;

    // The indexes that the store cannot serve, each with the entries that replace it from its second use on.
    private Dictionary<TableIndex, List<IndexEntry>?>? unusable;

    /// <summary>For tests: replaces the number of rows after which a scan that needs no order follows the disk.</summary>
    internal static AsyncLocal<int?> RowsBeforeSweep { get; } = new();

    public LoomDatabase Database => database;

    public Revision Revision => revision;

    public QueryMeter Meter => meter;

    /// <summary>The keys whose values have come from the commit group.</summary>
    public List<byte[]> Inherited => field ??= [];

    /// <summary>Returns whether a scan has found that the store is still building an index, or lacks it.</summary>
    public bool Lacks(TableIndex index) => unusable?.ContainsKey(index) == true;

    public TableRow? Get(Table table, ReadOnlyMemory<byte> id)
    {
        meter.Tick();
        byte[] key = database.KeyOf(table.Key, id.Span);
        if (commit?.Earlier?.TryGet(KeyRange.Single(key), out KeyValue? pair) == true)
        {
            Inherited.Add(key);
        }
        else
        {
            RequireOutsideGroup(KeyRange.Single(key));
            pair = database.Store.GetAt(key, revision);
        }

        return pair is null ? null : new(table, id, pair.Value, pair.ModRevision.Number);
    }

    /// <summary>Counts the rows at some positions of the key, or of an index that is built.</summary>
    public long Count(TableIndex index, PositionRange range) =>
        Read(database.QueryOf(index, range) with { CountOnly = true }).TotalCount;

    /// <summary>Counts the rows at some positions of a key or an index, or returns null if that index is not built.</summary>
    public long? TryCount(TableIndex index, PositionRange range)
    {
        try
        {
            meter.Tick();
            return Lacks(index) ? null : Count(index, range);
        }
        catch (LoomException refusal) when (refusal.Code == LoomErrorCode.IndexNotBuilt)
        {
            return null;
        }
    }

    /// <summary>Returns the rows at some positions of a key or an index, in its order.</summary>
    /// <param name="index">The key or the index.</param>
    /// <param name="range">The positions.</param>
    /// <param name="isDescending">Whether to start at the end.</param>
    /// <param name="log">Takes what the scan has read, or null.</param>
    public IEnumerable<IndexEntry> Scan(TableIndex index, PositionRange range, bool isDescending, ReadLog? log)
    {
        foreach (IndexEntry lent in Lend(index, range, new(isDescending), log))
        {
            yield return new(lent.Position.ToArray(), lent.Row.Owned());
        }
    }

    /// <summary>Returns the rows at some positions of a key or an index. Each is valid until the next.</summary>
    public IEnumerable<IndexEntry> Lend(TableIndex index, PositionRange range, ScanOrder order, ReadLog? log)
    {
        TableRow row = new(index.Table);
        try
        {
            // A small table keeps the order of its keys, and a reader that stops early pays for no sweep.
            int orderedRows =
                order.IsAny && index.IsKey && log is null ? RowsBeforeSweep.Value ?? UsualOrderedRows : int.MaxValue;
            for (
                int page = Math.Min(order.FirstRows, MaxPageRows);
                !range.IsEmpty;
                page = Math.Min(4 * page, MaxPageRows)
            )
            {
                using Holding? memory = orderedRows == 0 ? new(meter) : null;
                int sweptRows = memory is null ? 0 : SweepRows(index, range, memory);
                bool sweeps = sweptRows > 0;
                orderedRows = memory is null || sweeps ? orderedRows : UsualOrderedRows;
                int limit = sweeps ? sweptRows : Math.Min(page, orderedRows);
                orderedRows -= sweeps || orderedRows == int.MaxValue ? 0 : limit;
                using RecordCursor? cursor = Open(index, range, order.IsDescending, limit, sweeps);
                if (cursor is null)
                {
                    foreach (IndexEntry entry in ScanWithoutIndex(index, range, order.IsDescending, log))
                    {
                        yield return entry;
                    }

                    yield break;
                }

                PositionRange seen = cursor.End is { } end
                    ? range.Through(database.PositionOf(index, end).Span, order.IsDescending)
                    : range;
                log?.NoteSameRows(index, seen);
                while (cursor.MoveNext())
                {
                    meter.Tick(1 + (cursor.Value.Length >> 10));
                    row.Lend(cursor.Id, cursor.Value, cursor.ModRevision);
                    if (!index.IsKey)
                    {
                        // An entry stays as it is when another column of its row changes.
                        log?.NoteRow(index.Table, row.Id.ToArray(), row);
                    }

                    yield return new(database.PositionOf(index, cursor.Position), row);
                }

                range = order.IsDescending ? range with { End = seen.Start } : range with { Start = seen.End };
            }
        }
        finally
        {
            // The buffer has returned to its pool, so a late reader must fail instead of seeing other bytes.
            row.Lend(default, default, 0);
        }
    }

    /// <summary>Reads any keys at this revision. In a commit group that has written them, it ends the run instead.</summary>
    public RangeResult Read(RangeQuery query)
    {
        RequireOutsideGroup(query.Range);
        return database.Store.Range(query with { Revision = revision });
    }

    private void RequireOutsideGroup(KeyRange keys)
    {
        if (commit?.Earlier?.Affects(keys) == true)
        {
            throw commit.LeaveGroup();
        }
    }

    /// <summary>Takes the memory to read the next rows in the order of the disk, and returns their number. It is 0 if none is spare.</summary>
    private int SweepRows(TableIndex key, PositionRange range, Holding memory)
    {
        long rows = Count(key, range);
        meter.Expect(rows);
        rows = Math.Min(rows + 1, Math.Min(MaxSweepRows, meter.MaxBytes / (16 * ScanEntries.BytesInDiskOrder)));
        return memory.TryAddSpare(ScanEntries.BytesInDiskOrder * rows) ? (int)rows : 0;
    }

    /// <summary>Finds the next rows. It returns null if the store cannot serve the read.</summary>
    private RecordCursor? Open(TableIndex index, PositionRange range, bool isDescending, int limit, bool isInDiskOrder)
    {
        if (Lacks(index))
        {
            return null;
        }

        RangeQuery query = database.QueryOf(index, range) with
        {
            Revision = revision,
            Limit = limit,
            SortOrder = isDescending ? SortOrder.Descend : default,
        };
        meter.Tick();
        RequireOutsideGroup(query.Range);
        try
        {
            return database.Store.OpenCursor(query, isInDiskOrder);
        }
        catch (LoomException refusal) when (refusal.Code == LoomErrorCode.IndexNotBuilt)
        {
            return null;
        }
    }

    /// <summary>Gives the same rows in the same order as an index would, by reading the whole table.</summary>
    private IEnumerable<IndexEntry> ScanWithoutIndex(
        TableIndex index,
        PositionRange range,
        bool isDescending,
        ReadLog? log
    )
    {
        unusable ??= [];
        if (unusable.TryAdd(index, null))
        {
            return IndexEntry.Within(ComputeEntries(index, range, log), range, isDescending);
        }

        // A join would otherwise read the table again for each row.
        return IndexEntry.Within(
            unusable[index] ??= ComputeEntries(index, PositionRange.All, log),
            range,
            isDescending
        );
    }

    private List<IndexEntry> ComputeEntries(TableIndex index, PositionRange range, ReadLog? log)
    {
        List<IndexEntry> entries = [];
        long read = 0;
        foreach ((_, TableRow row) in Lend(index.Table.Key, PositionRange.All, new(IsDescending: false), log))
        {
            read++;
            if (index.PositionOf(row) is { } position && range.Contains(position))
            {
                meter.Hold(row.Bytes + position.Length);
                entries.Add(new(position, row.Owned()));
            }
        }

        if (SlowQuery.IsSlow(read, used: 0))
        {
            database.NoteSlow(
                index.Table,
                new($"a read by the index {index}", read, entries.Count)
                {
                    Advice =
                        "The index is not built yet, so the query has scanned the table. `loom map indexes` shows its state.",
                }
            );
        }

        entries.Sort(IndexEntry.Order);
        return entries;
    }
}

/// <summary>In which order a reader wants the rows of a scan.</summary>
/// <param name="IsDescending">Whether to start at the end.</param>
/// <param name="IsAny">Whether any order will do, so that the scan may follow the disk.</param>
/// <param name="FirstRows">How many rows the reader will probably take.</param>
internal readonly record struct ScanOrder(bool IsDescending, bool IsAny = false, int FirstRows = ScanOrder.UsualRows)
{
    public const int UsualRows = 16;
}
