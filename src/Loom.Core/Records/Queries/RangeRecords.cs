using System.Runtime.CompilerServices;
using Loom.Core.Model;
using Loom.Core.Transactions;

namespace Loom.Core.Records;

/// <summary>
/// Reads one range of a plan into the caller, for a query that the store cannot evaluate. In a transaction the records
/// include its own writes, and its commit fails if one of them changes, enters or leaves.
/// </summary>
/// <param name="reader">The reader, which sees the writes that were made before the query began.</param>
/// <param name="map">The map.</param>
/// <param name="index">The index of the range, or null.</param>
/// <param name="first">The read of the first page.</param>
/// <param name="view">That page.</param>
internal sealed class RangeRecords(Reader reader, MapIndexes map, IndexLayout? index, RangeQuery first, IndexView view)
{
    /// <summary>The maximum number of records that one request fetches for index entries.</summary>
    private const int RecordsInRequest = 100;

    public Revision Revision => view.First.Revision;

    /// <summary>About the memory of the page from which <see cref="ReadAsync"/> gives its records now.</summary>
    public long PageBytes { get; private set; }

    /// <summary>Reads the first page of a range, or its count. That decides the revision of all later reads.</summary>
    /// <exception cref="LoomException">IndexNotBuilt, if the index may lack a record.</exception>
    public static async ValueTask<RangeRecords> OpenAsync(
        Reader reader,
        MapIndexes map,
        IndexLayout? index,
        RangeQuery first,
        ReadConsistency consistency,
        CancellationToken ct
    )
    {
        // A transaction reads the records of entries separately, to protect each record and to see its own writes.
        first = first with { KeysOnly = index is not null && reader.Transaction is not null };
        reader = await GroupQuery.PrepareAsync(reader, map, index, first, ct).ConfigureAwait(false);
        IndexView view = await IndexView.OpenAsync(reader, map, index, first, consistency, ct).ConfigureAwait(false);
        await reader.CheckShapeAsync(map.Shape, view.First.KeyValues.Count > 0, ct).ConfigureAwait(false);
        return new(reader, map, index, first with { Revision = view.First.Revision }, view);
    }

    /// <summary>Returns the size of a range that was opened for its count.</summary>
    public ValueTask<long> CountAsync(CancellationToken ct) =>
        view.Overlay?.CountAsync(
            reader,
            first with
            {
                CountOnly = false,
                Limit = RecordsInRequest,
            },
            view.First.TotalCount,
            ct
        ) ?? new(view.First.TotalCount);

    /// <summary>Streams the records, each with its position in the range.</summary>
    public async IAsyncEnumerable<(ReadOnlyMemory<byte> Position, KeyValue Record)> ReadAsync(
        [EnumeratorCancellation] CancellationToken ct
    )
    {
        // A transaction protects each record that it has read, so it reads none in advance, unless that saves requests.
        int together =
            first.KeysOnly && reader.Store is ILoomLocalStore ? 1 : (int)Math.Min(first.Limit, RecordsInRequest);
        RangeResult page = view.First;
        for (RangeQuery? query = first; query is not null; )
        {
            PageBytes =
                Row.OverheadBytes + page.KeyValues.Sum(static one => Row.OverheadBytes + (long)one.Value.Length);
            foreach (KeyValue[] pairs in (view.Overlay?.Correct(query, page) ?? page.KeyValues).Chunk(together))
            {
                ct.ThrowIfCancellationRequested();
                KeyValue?[] records = await RecordsOfAsync(pairs, ct).ConfigureAwait(false);
                for (int i = 0; i < pairs.Length; i++)
                {
                    // An entry and its record were read at one revision, so the record exists.
                    yield return (pairs[i].Key, records[i]!);
                }

                together =
                    together == 1 && reader.Store is ILoomLocalStore ? 1 : Math.Min(2 * together, RecordsInRequest);
            }

            query = Scan.After(query, page);
            page = query is null
                ? page
                : await Scan.StepAsync(reader, query, ReadConsistency.Local, ct).ConfigureAwait(false);
        }
    }

    private async ValueTask<KeyValue?[]> RecordsOfAsync(KeyValue[] pairs, CancellationToken ct)
    {
        if (!first.KeysOnly)
        {
            return index is null ? pairs : Array.ConvertAll(pairs, entry => entry with { Key = RecordKeyOf(entry) });
        }

        if (reader.Transaction is { Set.Count: > ReadSet.MaxConditionsBeforeCover } run)
        {
            await run.CoverAsync(reader.Store, map.Keys.Records).ConfigureAwait(false);
        }

        return await reader.GetManyAsync(pairs.Select(RecordKeyOf), Revision, ct).ConfigureAwait(false);
    }

    private byte[] RecordKeyOf(KeyValue entry) => map.Keys.Record(index!.Definition.Split(entry.Key).Id.Span);
}
