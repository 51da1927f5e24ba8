using Loom.Core.Model;

namespace Loom.Server.Cli.Revert;

/// <summary>The indexes of one map during a revert. The store indexes each record that comes back.</summary>
internal sealed class RevertedMap(MapKeys keys, StoredIndex[] indexes)
{
    /// <summary>Whether the map has indexes. If not, its keys may be plain keys that only look like those of a map.</summary>
    public bool HasIndexes => indexes.Length > 0;

    public static async Task<RevertedMap> ReadAsync(MapKeys keys, ILoomStore store, CancellationToken token)
    {
        try
        {
            RangeQuery query = StoredIndex.Query(keys.Records);
            return new(keys, StoredIndex.ReadAll(await store.RangeAsync(query, ReadConsistency.Linearizable, token)));
        }
        catch (LoomException refusal) when (refusal.Code == LoomErrorCode.PermissionDenied)
        {
            // The user may read only some records. The store still indexes them, so they are reverted like plain keys.
            return new(keys, []);
        }
    }

    /// <summary>
    /// Returns what the indexed values of a put add to its record. The store measures that for each write, but a revert
    /// must know before its first write whether all will fit.
    /// </summary>
    public long BytesOfEntries(PutOperation put) =>
        indexes.Sum(index =>
            new IndexValues(index.Definition.ValuesOf(keys.IdOf(put.Key).Span, put.Value, out _)).Bytes
        );
}
