using Loom.Store.Records;

namespace Loom.Server.Cli.Revert;

/// <summary>A store at one revision: the cluster now or in the past, or a backup.</summary>
internal sealed record StoreAt(ILoomStore Store, long Revision, CancellationToken Token)
{
    private const int FirstStepKeys = 256;

    /// <summary>Reads a range of any size in the order of its keys, in steps of bounded memory.</summary>
    public IAsyncEnumerable<KeyValue> ScanAsync(KeyRange range) =>
        Scan.PairsAsync(new Reader(Store), Query(range) with { Limit = FirstStepKeys }, Token);

    /// <summary>Returns the first key of each range, without its value, or null for a range that has no key.</summary>
    public async Task<KeyValue?[]> FirstKeysAsync(IEnumerable<KeyRange> ranges)
    {
        RangeQuery[] queries =
        [
            .. ranges.Select(range => Query(range) with { KeysOnly = true, Limit = 1, SkipsCount = true }),
        ];
        RangeResult[] found = await RangeBatch.ReadAsync(Store, queries, ReadConsistency.Linearizable, Token);
        return Array.ConvertAll(found, one => one.KeyValues.Count == 0 ? null : one.KeyValues[0]);
    }

    private RangeQuery Query(KeyRange range) => new(range) { Revision = new Revision(Revision) };
}
