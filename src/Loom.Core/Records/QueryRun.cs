using System.Diagnostics;
using System.Runtime.CompilerServices;
using Loom.Store.Diagnostics;
using Loom.Store.Transactions;

namespace Loom.Store.Records;

/// <summary>
/// One execution of a query. It reads one revision. In a transaction it sees the writes that were made before it began, and
/// no later ones, so a loop that changes records never meets its own results.
/// </summary>
internal sealed class QueryRun<TKey, TValue> : IDisposable
{
    /// <summary>The records of so many entries share a request of a client.</summary>
    private const int RecordsInRequest = 100;

    private const int FirstStep = 256;

    /// <summary>With so many conditions, a transaction protects all records of the map in place of each one that it reads.</summary>
    private const int ManyConditions = ReadSet.MaxConditions * 4 / 5;

    private readonly Selection<TKey, TValue> selection;
    private readonly Reader reader;
    private readonly Activity? activity;
    private IndexView view = null!;
    private long recordsRead;

    private QueryRun(Selection<TKey, TValue> selection)
    {
        this.selection = selection;
        reader = selection.Reader.Pinned();
        activity = StoreTelemetry
            .Activities.StartActivity("loom.query")
            ?.SetTag("loom.map", selection.Map.Name)
            .SetTag("loom.map_index", selection.Index?.Name);
    }

    public Revision Revision => view.First.Revision;

    private MapLayout<TKey, TValue> Map => selection.Map;

    /// <summary>Reads the first step, which decides the revision.</summary>
    /// <param name="selection">The query.</param>
    /// <param name="expected">How many records the caller will probably take.</param>
    /// <param name="ct">Stops the reading.</param>
    public static ValueTask<QueryRun<TKey, TValue>> BeginAsync(
        Selection<TKey, TValue> selection,
        int expected,
        CancellationToken ct
    ) => new QueryRun<TKey, TValue>(selection).OpenAsync(selection.Query(expected), ct);

    /// <summary>Counts the records. It reads them only for a filter, and their entries only if some of those are outdated.</summary>
    public static async ValueTask<long> CountAsync(Selection<TKey, TValue> selection, CancellationToken ct)
    {
        RangeQuery first = selection.Filter is null
            ? selection.Query(0) with
            {
                CountOnly = true,
            }
            : selection.Query(FirstStep);
        using QueryRun<TKey, TValue> run = await new QueryRun<TKey, TValue>(selection)
            .OpenAsync(first, ct)
            .ConfigureAwait(false);
        if (selection.Filter is not null)
        {
            return await run.RecordsAsync(FirstStep, ct).LongCountAsync(ct).ConfigureAwait(false);
        }

        if (run.view.Overlay is null)
        {
            return run.view.First.TotalCount;
        }

        long count = 0;
        await foreach (KeyValue[] pairs in run.GroupsAsync(null, int.MaxValue, ct).ConfigureAwait(false))
        {
            count += pairs.Length;
        }

        return count;
    }

    public async IAsyncEnumerable<LoomRecord<TKey, TValue>> RecordsAsync(
        int expected,
        [EnumeratorCancellation] CancellationToken ct
    )
    {
        await foreach (KeyValue[] pairs in GroupsAsync(expected, ct).ConfigureAwait(false))
        {
            KeyValue?[] stored = await FetchAsync(pairs, ct).ConfigureAwait(false);
            for (int i = 0; i < pairs.Length; i++)
            {
                ct.ThrowIfCancellationRequested();
                if (Read(pairs[i], stored[i]) is { } record)
                {
                    yield return record;
                }
            }
        }
    }

    /// <summary>The records or entries of the range, in groups whose records one request can read.</summary>
    public IAsyncEnumerable<KeyValue[]> GroupsAsync(int expected, CancellationToken ct)
    {
        // A local store has no request to save, and so holds one record of an index at a time.
        bool readsSingly = selection.Index is not null && reader.Store is ILoomLocalStore;
        int size = selection.Filter is null ? Math.Min(expected, RecordsInRequest) : RecordsInRequest;
        return GroupsAsync(view.First, readsSingly ? 1 : size, ct);
    }

    /// <summary>The stored record of each pair of a group.</summary>
    public async ValueTask<KeyValue?[]> FetchAsync(KeyValue[] pairs, CancellationToken ct)
    {
        if (selection.Index is null)
        {
            return pairs;
        }

        if (reader.Transaction is { Set.Count: > ManyConditions } run)
        {
            await run.CoverAsync(reader.Store, Map.Indexes.Keys.Records).ConfigureAwait(false);
        }

        return await reader
            .GetManyAsync(pairs.Select(entry => Map.Indexes.Keys.Record(entry.Value.Span)), Revision, ct)
            .ConfigureAwait(false);
    }

    /// <summary>Returns null if the filter leaves the record out.</summary>
    /// <exception cref="LoomException">IndexNotBuilt: the selector does not give the entry, so others may be missing.</exception>
    public LoomRecord<TKey, TValue>? Read(KeyValue pair, KeyValue? record)
    {
        recordsRead++;
        string id = record is null ? throw Misfit() : Map.IdOf(record);
        TValue value = Map.ReadValue(id, record);
        if (selection.Index is { } index && !Gives(index, id, value, pair))
        {
            throw Misfit();
        }

        return selection.Filter?.Invoke(value) == false ? null : new(Map.ReadKey(id), value, record.ModRevision);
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
            return this;
        }
        catch (Exception error)
        {
            activity?.SetStatus(ActivityStatusCode.Error, error.Message);
            Dispose();
            throw;
        }
    }

    private async IAsyncEnumerable<KeyValue[]> GroupsAsync(
        RangeResult? step,
        int size,
        [EnumeratorCancellation] CancellationToken ct
    )
    {
        for (
            RangeQuery? query = selection.Query(FirstStep) with { Revision = Revision };
            query is not null;
            step = null
        )
        {
            step ??= (await Scan.StepAsync(reader, query, [], ReadConsistency.Local, ct).ConfigureAwait(false))[0];
            foreach (KeyValue[] group in (view.Overlay?.Correct(step) ?? step.KeyValues).Chunk(size))
            {
                ct.ThrowIfCancellationRequested();
                yield return group;
            }

            query = Scan.After(query, step);
        }
    }

    private bool Gives(IndexLayout index, string id, TValue value, KeyValue entry) =>
        Map.ValuesIn(index, id, value)
            .Values.Any(own =>
                entry.Key.Span.SequenceEqual(Map.Indexes.Keys.Entry(index.Id, own.Span, entry.Value.Span))
            );

    private LoomException Misfit()
    {
        Map.Indexes.Declaration?.Suspect(selection.Index!);
        return IndexErrors.OtherSelector(Map.Indexes, selection.Index!);
    }
}
