using System.Diagnostics;
using Loom.Core.Diagnostics;
using Loom.Core.Transactions;

namespace Loom.Core.Records;

/// <summary>
/// Runs a query once: it reads a range of records, or a range of index entries and the records that they point to.
/// </summary>
/// <remarks>
/// <para>A range may be larger than memory, so it is read in steps (<see cref="Scan"/>). These invariants hold:</para>
/// <list type="bullet">
/// <item>All steps read the revision of the first one.</item>
/// <item>In a transaction, the query sees the writes that were made before it started, and no later ones. So a loop
/// that changes records never meets its own results.</item>
/// </list>
/// </remarks>
internal sealed class QueryRun<TKey, TValue> : IDisposable
{
    /// <summary>The maximum number of records that one request fetches for index entries.</summary>
    private const int RecordsInRequest = 100;

    private const int FirstStep = 256;

    /// <summary>
    /// Above this many conditions, a transaction protects all records of the map as one range, in place of each record
    /// that it reads.
    /// </summary>
    private const int MaxConditionsBeforeCover = ReadSet.MaxConditions * 4 / 5;

    private readonly Selection<TKey, TValue> selection;
    private readonly int expected;
    private readonly Activity? activity;
    private Reader reader;
    private IndexView view = null!;
    private long recordsRead;
    private KeyValue? lastStored;

    // The records or entries of the present step, and how many of them are done.
    private IReadOnlyList<KeyValue> pairs = [];
    private int next;

    // With an overlay, the further parts of the present step, to which it may have added any number of entries.
    private IEnumerator<KeyValue[]>? corrected;

    // The query of the next step, or null after the last one.
    private RangeQuery? rest;

    // In a query of an index, the records that were fetched for the next entries.
    private Queue<KeyValue?> fetched = [];

    private QueryRun(Selection<TKey, TValue> selection, int expected)
    {
        this.selection = selection;
        this.expected = expected;
        reader = selection.Reader.ForQuery();
        activity = StoreTelemetry
            .Activities.StartActivity("loom.query")
            ?.SetTag("loom.map", selection.Map.Name)
            .SetTag("loom.map_index", selection.Index?.Name);
    }

    public Revision Revision => view.First.Revision;

    /// <summary>The key of the last record that was returned, or of its entry. A cursor continues behind it.</summary>
    public ReadOnlyMemory<byte> LastKey { get; private set; }

    /// <summary>The total size of the values of the records that this query has returned so far, in bytes.</summary>
    public long BytesReturned { get; private set; }

    private MapLayout<TKey, TValue> Map => selection.Map;

    /// <summary>
    /// Whether the records of index entries are read separately. A transaction must do that, to protect each record and to
    /// see its own writes. Any other query gets them with the entries, in one request.
    /// </summary>
    private bool FetchesRecords => selection.Index is not null && reader.Transaction is not null;

    /// <summary>
    /// How many records to fetch together. A transaction protects each record that it has read, so it reads none in
    /// advance, unless that saves requests on a client.
    /// </summary>
    private int RecordsToFetch
    {
        get
        {
            if (reader is { Store: ILoomLocalStore })
            {
                return 1;
            }

            return selection.Filter is null ? Math.Min(expected, RecordsInRequest) : RecordsInRequest;
        }
    }

    /// <summary>
    /// Starts a query by reading its first page of keys, which decides the revision of all later reads.
    /// </summary>
    /// <param name="selection">The query.</param>
    /// <param name="expected">How many records the caller will probably take. One more key tells whether there are
    /// others.</param>
    /// <param name="ct">Stops the reading.</param>
    public static ValueTask<QueryRun<TKey, TValue>> BeginAsync(
        Selection<TKey, TValue> selection,
        int expected,
        CancellationToken ct
    ) => new QueryRun<TKey, TValue>(selection, expected).OpenAsync(selection.Query(expected + 1), ct);

    /// <summary>
    /// Counts the records of a query. Without a filter, the store counts, and the overlay corrects that number.
    /// </summary>
    public static async ValueTask<long> CountAsync(Selection<TKey, TValue> selection, CancellationToken ct)
    {
        RangeQuery first = selection.Filter is null
            ? selection.Query(0) with
            {
                CountOnly = true,
            }
            : selection.Query(FirstStep);
        using QueryRun<TKey, TValue> run = await new QueryRun<TKey, TValue>(selection, FirstStep)
            .OpenAsync(first, ct)
            .ConfigureAwait(false);
        if (selection.Filter is null)
        {
            long stored = run.view.First.TotalCount;
            RangeQuery page = selection.Query(FirstStep) with { Revision = run.Revision };
            return run.view.Overlay is { } overlay
                ? await overlay.CountAsync(run.reader, page, stored, ct).ConfigureAwait(false)
                : stored;
        }

        long count = 0;
        while (await run.NextAsync(ct).ConfigureAwait(false) is not null)
        {
            count++;
        }

        return count;
    }

    /// <summary>
    /// Returns whether the range has a further record or index entry. It does not apply the filter, which may still
    /// leave that record out.
    /// </summary>
    public async ValueTask<bool> HasNextAsync(CancellationToken ct)
    {
        while (next == pairs.Count && !TryEnterCorrected() && rest is { } query)
        {
            Enter(query, await Scan.StepAsync(reader, query, ReadConsistency.Local, ct).ConfigureAwait(false));
        }

        return next < pairs.Count;
    }

    /// <summary>Reads the next record that passes the filter. It returns null at the end of the range.</summary>
    public async ValueTask<LoomRecord<TKey, TValue>?> NextAsync(CancellationToken ct)
    {
        while (next < pairs.Count || await HasNextAsync(ct).ConfigureAwait(false))
        {
            ct.ThrowIfCancellationRequested();
            if (FetchesRecords && fetched.Count == 0)
            {
                await FetchAsync(ct).ConfigureAwait(false);
            }

            KeyValue pair = pairs[next++];
            KeyValue stored = selection.Index is null ? pair : RecordOf(pair);
            if (Read(stored) is { } record)
            {
                LastKey = pair.Key;
                lastStored = stored;
                BytesReturned += stored.Value.Length;
                return record;
            }
        }

        return null;
    }

    /// <summary>
    /// Returns the record that <see cref="NextAsync"/> has just read, for the application. In a transaction its value is
    /// the one object of its key, unless the query reads history.
    /// </summary>
    public LoomRecord<TKey, TValue> Track(LoomRecord<TKey, TValue> record) =>
        reader.Transaction is not null && selection.At.Number == 0
            ? record with
            {
                Value = reader.Track(Map, lastStored!, record.Value),
            }
            : record;

    public void Dispose()
    {
        corrected?.Dispose();
        activity?.SetTag("loom.records_read", recordsRead);
        activity?.Dispose();
    }

    private async ValueTask<QueryRun<TKey, TValue>> OpenAsync(RangeQuery first, CancellationToken ct)
    {
        first = first with { KeysOnly = FetchesRecords };
        try
        {
            // The advice to build a missing index would mislead a class that does not fit.
            await reader.CheckShapeAsync(Map.Shape, hasRecord: false, ct).ConfigureAwait(false);
            reader = await GroupQuery
                .PrepareAsync(reader, Map.Indexes, selection.Index, first, ct)
                .ConfigureAwait(false);
            view = await IndexView
                .OpenAsync(reader, Map.Indexes, selection.Index, first, selection.FirstStepConsistency, ct)
                .ConfigureAwait(false);
            await reader.CheckShapeAsync(Map.Shape, view.First.KeyValues.Count > 0, ct).ConfigureAwait(false);
            if (!first.CountOnly)
            {
                Enter(first with { Revision = Revision }, view.First);
            }

            return this;
        }
        catch (Exception error)
        {
            activity?.SetStatus(ActivityStatusCode.Error, error.Message);
            Dispose();
            throw;
        }
    }

    /// <summary>
    /// Makes <paramref name="step"/> the page of keys from which records are returned next, and prepares the query for
    /// the page after it.
    /// </summary>
    private void Enter(RangeQuery query, RangeResult step)
    {
        corrected = view.Overlay?.Correct(query, step).Chunk(RecordsInRequest).GetEnumerator();
        pairs = corrected is null ? step.KeyValues : [];
        next = 0;
        rest = Scan.After(query, step);
    }

    /// <summary>Goes on to the next part of a page that the overlay corrects, and returns whether there is one.</summary>
    private bool TryEnterCorrected()
    {
        if (corrected is null || !corrected.MoveNext())
        {
            return false;
        }

        pairs = corrected.Current;
        next = 0;
        return true;
    }

    /// <summary>Reads the records that the next index entries point to, in one batch.</summary>
    private async ValueTask FetchAsync(CancellationToken ct)
    {
        if (reader.Transaction is { Set.Count: > MaxConditionsBeforeCover } run)
        {
            await run.CoverAsync(reader.Store, Map.Indexes.Keys.Records).ConfigureAwait(false);
        }

        byte[][] keys = new byte[Math.Min(pairs.Count - next, RecordsToFetch)][];
        for (int i = 0; i < keys.Length; i++)
        {
            keys[i] = RecordKeyOf(pairs[next + i]);
        }

        fetched = new(await reader.GetManyAsync(keys, Revision, ct).ConfigureAwait(false));
    }

    private byte[] RecordKeyOf(KeyValue entry) =>
        Map.Indexes.Keys.Record(selection.Index!.Definition.Split(entry.Key).Id.Span);

    /// <summary>Returns the record of the next index entry. Both were read at one revision, so it exists.</summary>
    private KeyValue RecordOf(KeyValue entry) =>
        FetchesRecords ? fetched.Dequeue()! : entry with { Key = RecordKeyOf(entry) };

    /// <summary>Deserializes a record. It returns null if the filter leaves the record out.</summary>
    /// <exception cref="LoomException">IndexNotBuilt, if the map's upgrade function changes the indexed value. The query
    /// may then miss other records (rule X7).</exception>
    private LoomRecord<TKey, TValue>? Read(KeyValue record)
    {
        recordsRead++;
        string id = Map.IdOf(record);
        TValue value = Map.ReadValue(id, record);
        if (selection.Index is { } index && Map.IsOlder(record.Value))
        {
            _ = index.ValuesOf(record);
        }

        return selection.Filter?.Invoke(value) == false ? null : new(Map.ReadKey(id), value, record.ModRevision);
    }
}
