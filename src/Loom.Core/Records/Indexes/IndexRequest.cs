using Loom.Core.Model;
using Loom.Core.Runtime;

namespace Loom.Core.Records;

/// <summary>One call of <c>RebuildAsync</c>: it defines an index, waits for the store's build, and reports what is wrong.</summary>
internal sealed class IndexRequest(ILoomStore store, MapIndexes map, IndexLayout index)
{
    private readonly IndexDefinitions definitions = new(store, map);

    public async Task<long> RunAsync(CancellationToken ct)
    {
        StoredIndex? before = await definitions.FindAsync(index, ct).ConfigureAwait(false);
        await definitions.RequireNoTableAsync(ct).ConfigureAwait(false);
        await map.Shape.RecheckAsync(store, ct).ConfigureAwait(false);

        // This comes first, so that no other process of this application finds an index that would hide records from it.
        await new IndexVerifier(store, map, index).RunAsync(ct).ConfigureAwait(false);
        if (index.Mismatch is { } mismatch)
        {
            throw new LoomException(LoomErrorCode.IndexNotBuilt, mismatch);
        }

        RangeResult records = await store
            .RangeAsync(new(map.Keys.Records) { CountOnly = true }, ReadConsistency.Local, ct)
            .ConfigureAwait(false);
        await definitions.ChangeAsync(IndexOperation.Define(map.Keys, index.Definition), ct).ConfigureAwait(false);

        // This also clears the problem of an earlier try, which the caller may have corrected a moment ago.
        await definitions.ChangeAsync(map.Verified(index), ct).ConfigureAwait(false);
        StoredIndex built = await WaitAsync(ct).ConfigureAwait(false);
        await IndexView.RequireKnownValuesAsync(new(store), map, index, ct).ConfigureAwait(false);

        // In a host, the previous definition of the index stays while older processes use it.
        if (!map.IsDeclared)
        {
            await definitions.DropAsync(old => old.Name == index.Name && old.Id != index.Id, ct).ConfigureAwait(false);
        }

        if (await Duplicates.FindAsync(store, map.Keys, built, ct).ConfigureAwait(false) is { Count: > 0 } groups)
        {
            throw IndexErrors.HasDuplicates(map, index, groups);
        }

        return before is { IsBuilt: true } ? 0 : records.TotalCount;
    }

    /// <summary>Waits for the end of the build. That needs no timeout: the store advances, or reports why it cannot.</summary>
    private async Task<StoredIndex> WaitAsync(CancellationToken ct)
    {
        for (Backoff backoff = new(TimeSpan.MaxValue); ; await backoff.WaitAsync(ct).ConfigureAwait(false))
        {
            StoredIndex stored = await definitions.FindAsync(index, ct).ConfigureAwait(false)
                ?? throw IndexErrors.Dropped(map, index);
            if (stored.IsBuilt)
            {
                return stored;
            }

            if (stored.Problem is not null)
            {
                throw IndexErrors.NotBuilt(map, index, stored.Problem);
            }
        }
    }
}
