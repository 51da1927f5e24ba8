using System.Diagnostics;
using Loom.Store.Diagnostics;
using Loom.Store.Model;
using Loom.Store.Transactions;

namespace Loom.Store.Records;

/// <summary>
/// One execution of a query. It reads one revision. In a transaction it sees the writes that were made before it began, and
/// no later ones, so a loop that changes records never meets its own results.
/// </summary>
internal sealed class QueryRun<TKey, TValue> : IDisposable
{
    /// <summary>The records of so many entries are read together.</summary>
    private const int RecordsInRequest = 100;

    private const int FirstStep = 256;

    /// <summary>With so many conditions, a transaction protects all records of the map in place of each one that it reads.</summary>
    private const int ManyConditions = ReadSet.MaxConditions * 4 / 5;

    private readonly Selection<TKey, TValue> selection;
    private readonly int expected;
    private readonly Reader reader;
    private readonly Activity? activity;
    private IndexView view = null!;
    private long recordsRead;

    // The records or entries of the present step, and how many of them are done.
    private IReadOnlyList<KeyValue> pairs = [];
    private int next;

    // The query of the next step, or null after the last one.
    private RangeQuery? rest;

    // In an index: the records of the next entries.
    private Queue<KeyValue?> fetched = [];

    private QueryRun(Selection<TKey, TValue> selection, int expected)
    {
        this.selection = selection;
        this.expected = expected;
        reader = selection.Reader.Pinned();
        activity = StoreTelemetry
            .Activities.StartActivity("loom.query")
            ?.SetTag("loom.map", selection.Map.Name)
            .SetTag("loom.map_index", selection.Index?.Name);
    }

    public Revision Revision => view.First.Revision;

    /// <summary>The key of the last record that was returned, or of its entry. A cursor continues behind it.</summary>
    public ReadOnlyMemory<byte> LastKey { get; private set; }

    /// <summary>The size of all values that were returned.</summary>
    public long BytesReturned { get; private set; }

    private MapLayout<TKey, TValue> Map => selection.Map;

    /// <summary>A transaction protects each record that it has read. So it reads none in advance, unless that saves requests.</summary>
    private int RecordsToFetch =>
        reader is { Transaction: not null, Store: ILoomLocalStore } ? 1
        : selection.Filter is null ? Math.Min(expected, RecordsInRequest)
        : RecordsInRequest;

    /// <summary>Reads the first step, which decides the revision.</summary>
    /// <param name="selection">The query.</param>
    /// <param name="expected">How many records the caller will probably take. One more key tells whether there are others.</param>
    /// <param name="ct">Stops the reading.</param>
    public static ValueTask<QueryRun<TKey, TValue>> BeginAsync(
        Selection<TKey, TValue> selection,
        int expected,
        CancellationToken ct
    ) => new QueryRun<TKey, TValue>(selection, expected).OpenAsync(selection.Query(expected + 1), ct);

    /// <summary>Counts the records. It reads them only for a filter, and their entries only if some of those are outdated.</summary>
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
        if (selection.Filter is null && run.view.Overlay is null)
        {
            return run.view.First.TotalCount;
        }

        long count = 0;
        if (selection.Filter is null)
        {
            run.rest = selection.Query(FirstStep) with { Revision = run.Revision };
            while (await run.HasNextAsync(ct).ConfigureAwait(false))
            {
                count++;
                run.next++;
            }
        }

        while (await run.NextAsync(ct).ConfigureAwait(false) is not null)
        {
            count++;
        }

        return count;
    }

    /// <summary>Whether the range has a further record or entry. It reads no record of an index, so a filter may leave that out.</summary>
    public async ValueTask<bool> HasNextAsync(CancellationToken ct)
    {
        while (next == pairs.Count && rest is { } query)
        {
            Enter(query, (await Scan.StepAsync(reader, query, [], ReadConsistency.Local, ct).ConfigureAwait(false))[0]);
        }

        return next < pairs.Count;
    }

    /// <summary>Reads the next record that passes the filter. It returns null at the end of the range.</summary>
    public async ValueTask<LoomRecord<TKey, TValue>?> NextAsync(CancellationToken ct)
    {
        while (next < pairs.Count || await HasNextAsync(ct).ConfigureAwait(false))
        {
            ct.ThrowIfCancellationRequested();
            if (selection.Index is not null && fetched.Count == 0)
            {
                await FetchAsync(ct).ConfigureAwait(false);
            }

            KeyValue pair = pairs[next++];
            KeyValue stored = selection.Index is null ? pair : fetched.Dequeue() ?? throw Misfit();
            if (Read(pair, stored) is { } record)
            {
                LastKey = pair.Key;
                BytesReturned += stored.Value.Length;
                return record;
            }
        }

        return null;
    }

    public void Dispose()
    {
        activity?.SetTag("loom.records_read", recordsRead);
        activity?.Dispose();
    }

    private async ValueTask<QueryRun<TKey, TValue>> OpenAsync(RangeQuery first, CancellationToken ct)
    {
        try
        {
            view = await IndexView
                .OpenAsync(reader, Map.Indexes, selection.Index, first, selection.FirstStepConsistency, ct)
                .ConfigureAwait(false);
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

    /// <summary>Goes on with the pairs of a step.</summary>
    private void Enter(RangeQuery query, RangeResult step)
    {
        pairs = view.Overlay?.Correct(step) ?? step.KeyValues;
        next = 0;
        rest = Scan.After(query, step);
    }

    /// <summary>Reads the records of the next entries together.</summary>
    private async ValueTask FetchAsync(CancellationToken ct)
    {
        if (reader.Transaction is { Set.Count: > ManyConditions } run)
        {
            await run.CoverAsync(reader.Store, Map.Indexes.Keys.Records).ConfigureAwait(false);
        }

        byte[][] keys = new byte[Math.Min(pairs.Count - next, RecordsToFetch)][];
        for (int i = 0; i < keys.Length; i++)
        {
            keys[i] = Map.Indexes.Keys.Record(MapKeys.IdInEntry(pairs[next + i].Key.Span, Map.Indexes.IdParts));
        }

        fetched = new(await reader.GetFirstAsync(keys, Revision, ct).ConfigureAwait(false));
    }

    /// <summary>Returns null if the filter leaves the record out.</summary>
    /// <exception cref="LoomException">IndexNotBuilt: the selector does not give the entry, so others may be missing.</exception>
    private LoomRecord<TKey, TValue>? Read(KeyValue pair, KeyValue record)
    {
        recordsRead++;
        string id = Map.IdOf(record);
        TValue value = Map.ReadValue(id, record);
        if (selection.Index is { } index && !Gives(index, id, value, pair.Key.Span))
        {
            throw Misfit();
        }

        return selection.Filter?.Invoke(value) == false ? null : new(Map.ReadKey(id), value, record.ModRevision);
    }

    private bool Gives(IndexLayout index, string id, TValue value, ReadOnlySpan<byte> entry)
    {
        ReadOnlySpan<byte> indexed = Map.Indexes.Keys.ValueInEntry(entry, index.Id, Map.Indexes.IdParts);
        foreach (ReadOnlyMemory<byte> own in Map.ValuesIn(index, id, value).Values.Each())
        {
            if (own.Span.SequenceEqual(indexed))
            {
                return true;
            }
        }

        return false;
    }

    private LoomException Misfit()
    {
        Map.Indexes.Declaration?.Suspect(selection.Index!);
        return IndexErrors.OtherSelector(Map.Indexes, selection.Index!);
    }
}
