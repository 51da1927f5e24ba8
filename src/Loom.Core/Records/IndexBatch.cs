using Loom.Store.Model;

namespace Loom.Store.Records;

/// <summary>
/// Holds up to 256 consecutive records of a map, with what the store has for them in one index, all read at one
/// revision. It is used to compare an index with its records.
/// </summary>
internal sealed class IndexBatch
{
    private const int MaxRecords = 256;

    private readonly MapKeys keys;
    private readonly IndexLayout index;
    private readonly Dictionary<string, IndexValues?> stored = [];

    private IndexBatch(MapKeys keys, IndexLayout index, IReadOnlyList<KeyValue> records, KeyRange? rest)
    {
        this.keys = keys;
        this.index = index;
        Records = records;
        Rest = rest;
    }

    public IReadOnlyList<KeyValue> Records { get; }

    /// <summary>
    /// The range of the map's records that come after this batch, or null if the batch has the last ones.
    /// </summary>
    public KeyRange? Rest { get; }

    /// <summary>
    /// Reads the first records of a range together with their stored entries in an index, at the newest revision that
    /// the store has.
    /// </summary>
    public static async ValueTask<IndexBatch> ReadAsync(
        ILoomStore store,
        MapKeys keys,
        IndexLayout index,
        KeyRange range,
        CancellationToken ct
    )
    {
        RangeQuery query = new(range) { Limit = MaxRecords };
        RangeResult step = (
            await Scan.StepAsync(new(store), query, [], ReadConsistency.Local, ct).ConfigureAwait(false)
        )[0];
        IndexBatch batch = new(keys, index, step.KeyValues, Scan.After(query, step)?.Range);
        if (step.KeyValues.Count > 0)
        {
            await batch.ReadEntriesAsync(store, step.Revision, ct).ConfigureAwait(false);
        }

        return batch;
    }

    /// <summary>Returns whether both have the same set of values. Null counts as the empty set.</summary>
    public static bool AreSame(IndexValues one, IndexValues? other) =>
        one.Values.Select(KeyText.Of).ToHashSet().SetEquals(other?.Values.Select(KeyText.Of) ?? []);

    /// <summary>
    /// Returns whether this process reads other values for a record than its stored entries have.
    /// A record that this process cannot read does not differ.
    /// </summary>
    public bool Differs(KeyValue record)
    {
        IndexValues? had = stored.GetValueOrDefault(IdOf(record));

        // Queries already fail for such a record. A new build would also stop a unique index from protecting the others.
        if (had?.Values is [var only] && only.Span.SequenceEqual(MapKeys.UnknownValue.Span))
        {
            return false;
        }

        return index.TryValuesOf(record, out LoomException? fault) is { } values
            ? !AreSame(values, had)
            : fault?.Code == LoomErrorCode.IndexNotBuilt;
    }

    private string IdOf(KeyValue record) => KeyText.Of(keys.IdOf(record.Key));

    /// <summary>
    /// Reads the entry lists of the batch's records. They are sorted like their records, so one range read is enough.
    /// </summary>
    private async ValueTask ReadEntriesAsync(ILoomStore store, Revision at, CancellationToken ct)
    {
        ReadOnlyMemory<byte> first = keys.IdOf(Records[0].Key);
        ReadOnlyMemory<byte> last = keys.IdOf(Records[^1].Key);
        KeyRange lists = new(keys.ListPrefix(first.Span), KeyRange.Prefix(keys.ListPrefix(last.Span)).End);
        RangeResult[] found = await RangeBatch
            .ReadAsync(store, [new(lists) { Revision = at, KeysOnly = true }], ReadConsistency.AtLeast(at), ct)
            .ConfigureAwait(false);
        foreach (KeyValue list in found[0].KeyValues)
        {
            (ReadOnlyMemory<byte> id, IndexList values) = keys.ReadList(list.Key);
            stored[KeyText.Of(id)] = values.Find(index.Id);
        }
    }
}
