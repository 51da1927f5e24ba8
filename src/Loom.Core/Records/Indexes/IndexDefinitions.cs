using Loom.Core.Model;
using Loom.Core.Transactions;

namespace Loom.Core.Records;

/// <summary>Reads and changes what the store's catalog has for the indexes of one map (rule X7).</summary>
/// <remarks>Each change is safe to repeat from any process. None is a part of the transaction whose function calls it.</remarks>
internal sealed class IndexDefinitions(ILoomStore store, MapIndexes map)
{
    /// <summary>
    /// How long a removed or replaced index must have been unused before it is dropped. In a rolling deployment, the old
    /// servers would otherwise have it built again, and wait for that, each time that a new server starts.
    /// </summary>
    public static readonly TimeSpan GracePeriod = TimeSpan.FromMinutes(1);

    private MapKeys Keys => map.Keys;

    /// <summary>Reads the map's indexes. That is linearizable, because no revision tells of a change of the catalog.</summary>
    public async Task<StoredIndex[]> ReadAsync(CancellationToken ct)
    {
        TransactionReads.Enter(null);
        return StoredIndex.ReadAll(
            await store
                .RangeAsync(StoredIndex.Query(Keys.Records), ReadConsistency.Linearizable, ct)
                .ConfigureAwait(false)
        );
    }

    /// <summary>Returns whether the map is a table of EF Core. The read is local, so call it after a linearizable one.</summary>
    public async Task<bool> IsTableAsync(CancellationToken ct)
    {
        if (!MapKeys.MayBeTable(Keys.Name.Span))
        {
            return false;
        }

        TransactionReads.Enter(null);
        RangeResult read = await store
            .RangeAsync(StoredShape.Query(Keys.Records), ReadConsistency.Local, ct)
            .ConfigureAwait(false);
        return read.KeyValues is [var only] && StoredShape.IsOfTable(only.Value.Span);
    }

    /// <summary>Throws TableWriteRefused if the map is a table of EF Core, whose indexes belong to its model (rule X10).</summary>
    public async Task RequireNoTableAsync(CancellationToken ct)
    {
        if (await IsTableAsync(ct).ConfigureAwait(false))
        {
            throw Refusals.OfTable(Keys.Name);
        }
    }

    /// <summary>Reads the state of one index, or null if the store does not have it.</summary>
    public async Task<StoredIndex?> FindAsync(IndexLayout index, CancellationToken ct) =>
        index.In(await ReadAsync(ct).ConfigureAwait(false));

    /// <summary>
    /// Defines the map object's indexes that the store lacks, and returns all that it then has. A map that no host has
    /// declared gets them only while it has no records, so that a script never starts a build by accident.
    /// </summary>
    public async Task<StoredIndex[]> DefineMissingAsync(CancellationToken ct)
    {
        StoredIndex[] stored = await ReadAsync(ct).ConfigureAwait(false);
        IndexOperation[] missing =
        [
            .. map.All.Where(own => own.In(stored) is null).Select(own => IndexOperation.Define(Keys, own.Definition)),
        ];
        if (missing.Length == 0)
        {
            return stored;
        }

        // A class that is refused must leave no index behind, which might refuse the writes of the right one. And a
        // server that a new version has outdated must not bring back an index that misses the new records.
        await map.Shape.RecheckAsync(store, ct).ConfigureAwait(false);
        Compare[] conditions = map.IsDeclared ? [] : [new(Keys.Records, CompareTarget.Count, CompareOperator.Equal)];
        await ChangeAsync(conditions, missing, ct).ConfigureAwait(false);
        return await ReadAsync(ct).ConfigureAwait(false);
    }

    /// <summary>Drops the stored indexes that match, and returns whether there was one.</summary>
    public async Task<bool> DropAsync(Func<StoredIndex, bool> matches, CancellationToken ct)
    {
        StoredIndex[] stored = await ReadAsync(ct).ConfigureAwait(false);
        IndexOperation[] drops = [.. stored.Where(matches).Select(DropOf)];
        return drops.Length > 0 && await ChangeAsync([], drops, ct).ConfigureAwait(false);
    }

    /// <summary>
    /// Drops an index that the map object has removed or replaced, and returns true, unless it is still in use or its
    /// successor cannot be queried yet. Until then the old one serves and protects.
    /// </summary>
    public async Task<bool> TryRetireAsync(StoredIndex old, StoredIndex[] stored, CancellationToken ct)
    {
        // After a rename, the successor has another name.
        IndexLayout[] successors = [.. map.All.Where(own => own.Name == old.Name || own.Definition.IsUnique)];
        if (
            !old.IsUnusedFor(GracePeriod, store.Time.GetUtcNow())
            || !successors.All(own => own.Mismatch is null && own.In(stored) is { IsBuilt: true, UnknownRecords: 0 })
        )
        {
            return false;
        }

        // The store tests that again. Two versions that each replace the index of the other must not drop both.
        Compare[] conditions = Array.ConvertAll(successors, own => new Compare(
            Keys.Unknown(own.Id),
            CompareTarget.Count,
            CompareOperator.Equal
        )
        {
            Source = RangeSource.Index,
        });

        await RequireNoTableAsync(ct).ConfigureAwait(false);

        // The mark comes first, so that a crash cannot leave a rollback whose index looks new, and might be refused.
        TransactionReads.Enter(null);
        await store.PutAsync(Keys.Dropped(old.Id), ReadOnlyMemory<byte>.Empty, LeaseId.None, ct).ConfigureAwait(false);
        return await ChangeAsync(conditions, [DropOf(old)], ct).ConfigureAwait(false);
    }

    /// <summary>Has the store index these records now, ahead of the build.</summary>
    public async Task IndexNowAsync(IndexLayout index, IEnumerable<ReadOnlyMemory<byte>> records, CancellationToken ct)
    {
        const int RecordsInRequest = 16;
        IndexOperation step = IndexOperation.Of(IndexAction.IndexRecord, Keys, index.Id);
        foreach (
            IndexOperation[] some in records
                .Select(key => step with { Records = KeyRange.Single(key) })
                .Chunk(RecordsInRequest)
        )
        {
            await ChangeAsync([], some, ct).ConfigureAwait(false);
        }
    }

    public Task ChangeAsync(IndexOperation change, CancellationToken ct) => ChangeAsync([], [change], ct);

    private IndexOperation DropOf(StoredIndex index) => IndexOperation.Of(IndexAction.Drop, Keys, index.Id);

    private async Task<bool> ChangeAsync(Compare[] conditions, IndexOperation[] changes, CancellationToken ct)
    {
        await RequireNoTableAsync(ct).ConfigureAwait(false);
        TransactionReads.Enter(null);
        return (await store.TransactAsync(new(conditions, changes, []), null, ct).ConfigureAwait(false)).Succeeded;
    }
}
