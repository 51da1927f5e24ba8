using Loom.Core.Model;
using Loom.Core.Transactions;
using Loom.EntityFrameworkCore.Model;
using Loom.EntityFrameworkCore.Tables;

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
    private const int FirstPageRows = 16;
    private const int MaxPageRows = 512;
    private const int MaxPageBytes = 2 << 20;

    // The indexes that the store cannot serve, each with the entries that replace it from its second use on.
    private Dictionary<TableIndex, List<IndexEntry>?>? unusable;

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
            // No row has a longer key than the store accepts.
            pair =
                key.Length <= OperationLimits.MaxKeyBytes && Read(new(KeyRange.Single(key))).KeyValues is [var stored]
                    ? stored
                    : null;
        }

        return pair is null ? null : new(table, id, pair.Value, pair.ModRevision.Number);
    }

    /// <summary>Counts the rows at some positions of the key, or of an index that is built.</summary>
    public long Count(TableIndex index, PositionRange range) =>
        Read(database.QueryOf(index, range) with { CountOnly = true }).TotalCount;

    /// <summary>Returns the rows at some positions of a key or an index, in its order.</summary>
    /// <param name="index">The key or the index.</param>
    /// <param name="range">The positions.</param>
    /// <param name="isDescending">Whether to start at the end.</param>
    /// <param name="log">Takes what the scan has read, or null.</param>
    public IEnumerable<IndexEntry> Scan(TableIndex index, PositionRange range, bool isDescending, ReadLog? log)
    {
        for (int limit = FirstPageRows; !range.IsEmpty; limit = Math.Min(4 * limit, MaxPageRows))
        {
            if (ReadPage(index, range, isDescending, ref limit) is not { } page)
            {
                foreach (IndexEntry entry in ScanWithoutIndex(index, range, isDescending, log))
                {
                    yield return entry;
                }

                yield break;
            }

            using Holding memory = new(meter);
            memory.Add(page.KeyValues.Sum(static pair => (long)pair.Value.Length));
            PositionRange seen = range;
            if (page is { HasMore: true, KeyValues: [.., var last] })
            {
                ReadOnlyMemory<byte> position = database.PositionOf(index, last.Key);
                byte[] border = isDescending ? position.ToArray() : [.. position.Span, 0];
                seen = isDescending ? range with { Start = border } : range with { End = border };
            }

            log?.NoteSameRows(index, seen);
            for (int i = 0; i < page.KeyValues.Count; i++)
            {
                IndexEntry entry = EntryOf(index, page.KeyValues[i]);
                if (!index.IsKey)
                {
                    // An entry stays as it is when another column of its row changes.
                    log?.NoteRow(index.Table, entry.Row.Id, entry.Row);
                }

                yield return entry;
            }

            range = isDescending ? range with { End = seen.Start } : range with { Start = seen.End };
        }
    }

    /// <summary>Reads any keys at this revision. In a commit group that has written them, it ends the run instead.</summary>
    public RangeResult Read(RangeQuery query) =>
        commit?.Earlier?.Affects(query.Range) == true
            ? throw commit.LeaveGroup()
            : database.Store.Range(query with { Revision = revision });

    private IndexEntry EntryOf(TableIndex index, KeyValue pair)
    {
        meter.Tick(1 + (pair.Value.Length >> 10));
        ReadOnlyMemory<byte> position = database.PositionOf(index, pair.Key);
        ReadOnlyMemory<byte> id = index.Definition?.Split(pair.Key).Id ?? position;
        return new(position, new(index.Table, id, pair.Value, pair.ModRevision.Number));
    }

    /// <summary>Reads the next rows, and fewer if they are large. It returns null if the store cannot serve the read.</summary>
    private RangeResult? ReadPage(TableIndex index, PositionRange range, bool isDescending, ref int limit)
    {
        RangeQuery query = database.QueryOf(index, range) with
        {
            SkipsCount = true,
            SortOrder = isDescending ? SortOrder.Descend : default,
        };
        while (!Lacks(index))
        {
            try
            {
                meter.Tick();
                return Read(
                    Shortened(query) with
                    {
                        Limit = limit,
                        MaxBytes = limit > 1 ? (int)Math.Min(MaxPageBytes, meter.MaxBytes / 16) : 0,
                    }
                );
            }
            catch (LoomException refusal) when (refusal.Code == LoomErrorCode.ResponseTooLarge)
            {
                limit = Math.Max(1, limit / 8);
            }
            catch (LoomException refusal) when (refusal.Code == LoomErrorCode.IndexNotBuilt)
            {
                break;
            }
        }

        return null;
    }

    /// <summary>Cuts a bound that comes from a very long parameter. No stored position is as long, so the rows stay the same.</summary>
    private static RangeQuery Shortened(RangeQuery query) =>
        query.Range.Start.Length <= OperationLimits.MaxKeyBytes
            ? query
            : query with
            {
                Range = query.Range with { Start = query.Range.Start[..OperationLimits.MaxKeyBytes] },
            };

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
        foreach ((_, TableRow row) in Scan(index.Table.Key, PositionRange.All, isDescending: false, log))
        {
            read++;
            if (index.PositionOf(row) is { } position && range.Contains(position))
            {
                meter.Hold(row.Bytes + position.Length);
                entries.Add(new(position, row));
            }
        }

        if (SlowQuery.IsSlow(read, used: 0))
        {
            database.Store.Replica.SlowQueries.Note(
                $"{database.Name}/{index.Table.Name}",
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
