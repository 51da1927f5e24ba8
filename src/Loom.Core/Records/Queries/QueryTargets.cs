using System.Security.Cryptography;
using Loom.Core.Model;

namespace Loom.Core.Records;

/// <summary>
/// Finds the records of a query for an update or a delete in steps, in the order of the map's keys. A record never moves in
/// that order, so the steps meet it once. In an index it may move, or have several entries.
/// </summary>
/// <remarks>
/// The query only tells which records are worth reading. Whether a record matches is decided on the value that its step
/// reads. If too many match to keep their keys in memory, the steps read all records in the range of keys.
/// </remarks>
internal sealed class QueryTargets
{
    private const int MaxListed = 50_000;

    /// <summary>The max number of listed records in a request, because their size is not known before.</summary>
    private const int MaxListedInRequest = 100;

    /// <summary>The size of the listed records after which a step fetches no more.</summary>
    private const int StepBytes = 1 << 20;

    private readonly QuerySource source;
    private readonly StoreQuery query;
    private readonly QueryPlan byKeys;

    // The keys of the records that the query has named, in their order. It is null if a whole range is read.
    private List<ReadOnlyMemory<byte>>? listed;

    /// <param name="model">The query.</param>
    /// <param name="call">The name of the call, for an error.</param>
    public QueryTargets(QueryModel model, string call)
    {
        source = model.Source with { Consistency = ReadConsistency.Local };
        query = new QueryTranslation(
            model.IsSliced ? throw QueryErrors.SlicedSteps(call) : model,
            returnsRows: false
        ).Query with
        {
            Order = RowOrder.OfKeys,
        };
        byKeys = new QueryPlanner(source.Map, query).ByKeys();
    }

    /// <summary>The range of keys that holds just the matching records, or null if there is no such range.</summary>
    public KeyRange? ExactRange => byKeys is { IsExact: true, Ranges: [var only] } ? only.Keys : null;

    private MapKeys Keys => source.Map.Indexes.Keys;

    /// <summary>Returns a hash of the filter. It leaves out defaults and the members of enums, which a release may change.</summary>
    public string Hash()
    {
        return Convert.ToHexStringLower(
            SHA256.HashData(KeyText.Bytes(Describe(query.Filter ?? Term.True))).AsSpan(0, 8)
        );

        static string Describe(Term term)
        {
            string operands = string.Join(',', term.Operands.Select(Describe));
            return term.Kind is TermKind.Member or TermKind.RequiredMember
                ? $"{operands}.{term.Name}"
                : $"{term.Kind}{term.Name}{term.Position}({operands}){term.Value}{string.Join(',', term.Values ?? [])}";
        }
    }

    /// <summary>Finds the records that the steps have still to read, in the state of this replica.</summary>
    /// <param name="position">The id of the last record that they have passed, or null.</param>
    /// <param name="ct">Stops the reading.</param>
    /// <returns>A range of keys that holds these records, and their number.</returns>
    public async Task<(KeyRange Range, long Count)> FindAsync(byte[]? position, CancellationToken ct)
    {
        KeyRange range = position is null
            ? byKeys.Hull
            : Scan.Behind(byKeys.Hull, Keys.Record(position), isDescending: false);
        listed = ExactRange is null ? await TryListAsync(position, ct).ConfigureAwait(false) : null;
        if (listed is not null)
        {
            return (range, listed.Count);
        }

        // The range ends with the record that is the last one now. Otherwise steady inserts could keep the steps running.
        RangeQuery last = new(range)
        {
            KeysOnly = true,
            Limit = 1,
            SortOrder = SortOrder.Descend,
        };
        RangeResult read = await source.Writer.Store.RangeAsync(last, ReadConsistency.Local, ct).ConfigureAwait(false);
        return read.KeyValues is [var record]
            ? (range with { End = (byte[])[.. record.Key.Span, 0] }, read.TotalCount)
            : (range, 0);
    }

    /// <summary>Reads the first records in a part of the range that <see cref="FindAsync"/> has returned.</summary>
    /// <returns>The records, and the key behind which the next page starts. That key is null on the last page.</returns>
    public async ValueTask<(IReadOnlyList<KeyValue> Records, ReadOnlyMemory<byte>? Last)> ReadAsync(
        Reader reader,
        KeyRange rest,
        int limit,
        CancellationToken ct
    )
    {
        if (listed is null)
        {
            RangeResult page = await Scan.StepAsync(reader, new(rest) { Limit = limit }, ReadConsistency.Local, ct)
                .ConfigureAwait(false);
            return (page.KeyValues, page.HasMore ? page.KeyValues[^1].Key : default(ReadOnlyMemory<byte>?));
        }

        int found = listed.BinarySearch(rest.Start, ByteOrder.Instance);
        int next = found < 0 ? ~found : found;
        int end = Math.Min(listed.Count, next + limit);
        List<KeyValue> records = [];
        while (next < end && records.Sum(static record => (long)record.Value.Length) < StepBytes)
        {
            List<ReadOnlyMemory<byte>> keys = listed.Slice(next, Math.Min(end - next, MaxListedInRequest));
            KeyValue?[] read = await reader
                .GetManyAsync(keys.Select(key => key.ToArray()), default, ct)
                .ConfigureAwait(false);
            records.AddRange(read.OfType<KeyValue>());
            next += keys.Count;
        }

        return (records, next < listed.Count ? listed[next - 1] : default(ReadOnlyMemory<byte>?));
    }

    /// <summary>Returns a test of whether a record that <see cref="ReadAsync"/> has returned matches the query.</summary>
    public Func<KeyValue, bool> NewMatcher()
    {
        if (ExactRange is not null)
        {
            return static _ => true;
        }

        RecordFeed feed = new(source.Map, query);
        QueryScan scan = new(new([], query.Order) { Filter = query.Filter, Grouping = new([], []) }, feed.Evaluator, 0);
        return record =>
        {
            long before = scan.Matched;
            feed.Add(scan, record);
            return scan.Matched > before;
        };
    }

    /// <summary>Returns the keys of the matching records behind a position, all at one revision, or null if they are too many.</summary>
    private async Task<List<ReadOnlyMemory<byte>>?> TryListAsync(byte[]? position, CancellationToken ct)
    {
        using QueryRun run = new(source);
        StoreQuery rest = query with
        {
            After = position is null ? null : new([], position),
            Take = MaxListed + 1,
            Columns = [],
        };
        List<ReadOnlyMemory<byte>> keys = await run.RowsAsync(rest, mayStopEarly: false, ct)
            .Select(row => new ReadOnlyMemory<byte>(Keys.Record(row.Place.Id)))
            .ToListAsync(ct)
            .ConfigureAwait(false);
        return keys.Count <= MaxListed ? keys : null;
    }
}
