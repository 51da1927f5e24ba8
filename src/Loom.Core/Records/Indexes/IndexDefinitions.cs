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
    /// Defines the map object's indexes that the store lacks, which starts their builds. Returns all that it then has.
    /// </summary>
    public async Task<StoredIndex[]> DefineMissingAsync(CancellationToken ct)
    {
        StoredIndex[] stored = await DefineAsync(map.All, ct).ConfigureAwait(false);
        map.RelyOn(map.All);
        return stored;
    }

    /// <summary>
    /// Does the same as <see cref="DefineMissingAsync"/> for a write, which needs only the unique indexes. If the store
    /// refuses the others, the puts of the map object go on without them.
    /// </summary>
    public async Task<StoredIndex[]> DefineForWriteAsync(CancellationToken ct)
    {
        try
        {
            return await DefineMissingAsync(ct).ConfigureAwait(false);
        }
        catch (LoomException refusal) when (RefusesDefinition(refusal.Code))
        {
            IEnumerable<IndexLayout> unique = map.All.Where(own => own.Definition.IsUnique);

            // This comes first, because the caller may not even be allowed to read the catalog.
            map.RelyOn(unique);
            StoredIndex[] stored = await DefineAsync(unique, ct).ConfigureAwait(false);
            map.RelyOn(map.All.Where(own => own.Definition.IsUnique || own.In(stored) is not null));
            return stored;
        }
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

    /// <summary>Returns whether a code may refuse a definition, although the caller can write records.</summary>
    private static bool RefusesDefinition(LoomErrorCode code) =>
        code is LoomErrorCode.PermissionDenied or LoomErrorCode.TooManyIndexes or LoomErrorCode.InvalidRequest
        || Refusals.AsksForLess(code);

    private async Task<StoredIndex[]> DefineAsync(IEnumerable<IndexLayout> wanted, CancellationToken ct)
    {
        StoredIndex[] stored = await ReadAsync(ct).ConfigureAwait(false);
        IndexOperation[] missing =
        [
            .. wanted.Where(own => own.In(stored) is null).Select(own => IndexOperation.Define(Keys, own.Definition)),
        ];
        if (missing.Length == 0)
        {
            return stored;
        }

        // A class that is refused must leave no index behind, which might refuse the writes of the right one. And a
        // server that a new version has outdated must not bring back an index that misses the new records.
        await map.Shape.RecheckAsync(store, ct).ConfigureAwait(false);
        await ChangeAsync([], missing, ct).ConfigureAwait(false);
        return await ReadAsync(ct).ConfigureAwait(false);
    }

    private IndexOperation DropOf(StoredIndex index) => IndexOperation.Of(IndexAction.Drop, Keys, index.Id);

    private async Task<bool> ChangeAsync(Compare[] conditions, IndexOperation[] changes, CancellationToken ct)
    {
        await RequireNoTableAsync(ct).ConfigureAwait(false);
        TransactionReads.Enter(null);
        return (await store.TransactAsync(new(conditions, changes, []), null, ct).ConfigureAwait(false)).Succeeded;
    }
}
