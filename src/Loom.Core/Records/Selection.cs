using System.Runtime.CompilerServices;

namespace Loom.Store.Records;

/// <summary>What a query reads: a range of the records of a map, or of the entries of one of its indexes.</summary>
internal sealed record Selection<TKey, TValue>(Reader Reader, MapLayout<TKey, TValue> Map, IndexLayout<TValue>? Index)
{
    /// <summary>The records of so many entries share a request of a client. A transaction has 128 operations by default.</summary>
    private const int RecordsInRequest = 100;

    public string Prefix => Index?.Prefix ?? Map.RecordPrefix;

    public KeyRange Range { get; init; }

    public bool IsDescending { get; init; }

    public ReadConsistency Consistency { get; init; } = ReadConsistency.Linearizable;

    /// <summary>The revision to read; 0: the newest that the consistency gives.</summary>
    public Revision At { get; init; }

    /// <summary>All keys that the query may read. A record may change while its entry of the index stays.</summary>
    private KeyRange[] Scope =>
        Index is null ? [Range] : [Range, KeyRange.Prefix(Map.RecordPrefix), KeyRange.Single(Map.DefinitionKey)];

    /// <summary>The query of the first step.</summary>
    public RangeQuery Query(int keys) =>
        new(Range)
        {
            Revision = At,
            Limit = keys,
            SortOrder = IsDescending ? SortOrder.Descend : SortOrder.None,
        };

    /// <summary>A read by a lease waits only for its own keys (G7), and the revision must be as fresh for all later steps.</summary>
    private ReadConsistency ForScope(ReadConsistency consistency) =>
        consistency.IsLinearizable ? consistency with { Scope = Scope } : consistency;

    /// <summary>Reads the first step, and the definition of an index with it. The result has the revision of all steps.</summary>
    public async ValueTask<RangeResult> BeginAsync(RangeQuery first, CancellationToken ct)
    {
        ReadConsistency consistency = At.Number > 0 ? ReadConsistency.AtLeast(At) : ForScope(Consistency);
        RangeQuery[] definition = Index is null ? [] : [new(KeyRange.Single(Map.DefinitionKey)) { Revision = At }];
        RangeResult[] read = await Scan.StepAsync(Reader, first, definition, consistency, ct).ConfigureAwait(false);
        Revision at = At.Number > 0 ? At : read[0].Revision;
        if (Index is not null)
        {
            await IndexCheck
                .RequireAsync(Map, Index, Reader, read[1].KeyValues is [{ } stored] ? stored : null, at, ct)
                .ConfigureAwait(false);
        }

        return read[0] with
        {
            Revision = at,
        };
    }

    /// <summary>The pairs of the range from the first step on, in groups whose records one request can read.</summary>
    public async IAsyncEnumerable<KeyValue[]> GroupsAsync(
        RangeResult first,
        int size,
        [EnumeratorCancellation] CancellationToken ct
    )
    {
        // A local store has no request to save, and so holds one record of an index at a time.
        size = Index is not null && Reader.Store is ILoomLocalStore ? 1 : Math.Min(size, RecordsInRequest);
        RangeQuery query = Query(0) with { Revision = first.Revision };
        for (
            RangeResult step = first;
            ;
            step = (await Scan.StepAsync(Reader, query, [], ReadConsistency.Local, ct).ConfigureAwait(false))[0]
        )
        {
            foreach (KeyValue[] group in step.KeyValues.Chunk(size))
            {
                ct.ThrowIfCancellationRequested();
                yield return group;
            }

            if (Scan.After(query, step) is not { } next)
            {
                yield break;
            }

            query = next;
        }
    }

    /// <summary>The stored record of each pair. Null: the pair is an entry of the index, and its record is gone.</summary>
    public ValueTask<KeyValue?[]> RecordsAsync(KeyValue[] pairs, Revision at, CancellationToken ct) =>
        Index is null
            ? new(pairs)
            : Reader.GetManyAsync(pairs.Select(entry => Map.KeyOf(KeyText.Of(entry.Value))), at, ct);

    /// <summary>Null: the pair is a stale entry of the index.</summary>
    public LoomRecord<TKey, TValue>? Read(KeyValue pair, KeyValue? record)
    {
        if (record is null)
        {
            return null;
        }

        // A write that has passed by the map leaves entries behind. They must not give wrong records.
        string id = Map.IdOf(record);
        TValue value = Map.ReadValue(id, record);
        return Index is null || Index.EntriesOfStored(id, value)?.Contains(KeyText.Of(pair.Key)) == true
            ? new LoomRecord<TKey, TValue>(Map.ReadKey(id), value, record.ModRevision)
            : null;
    }
}
