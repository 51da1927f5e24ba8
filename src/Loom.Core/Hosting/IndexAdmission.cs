using Loom.Core.Model;
using Loom.Core.Records;
using Loom.Core.Runtime;
using Loom.Core.Shapes;

namespace Loom.Core.Hosting;

/// <summary>Keeps a host from starting with an index that could never serve a query (rule X7).</summary>
/// <remarks>
/// <para>It looks only at what a release brings: an index that the map has never had, or a new version of the map. So it
/// refuses no restart and no rollback, and no release that corrects the records of an index which is there already.</para>
/// <para>A shape says that records may lack a member even after all have got it. So only a stored record counts as proof.
/// The check reads the first and the last few, and leaves all others to the <see cref="IndexVerifier"/>.</para>
/// </remarks>
internal sealed class IndexAdmission(ILoomStore store, MapIndexes map)
{
    private const int RecordsAtEachEnd = 128;

    private static readonly TimeSpan RetryAfter = TimeSpan.FromMilliseconds(200);

    private readonly IndexDefinitions definitions = new(store, map);
    private bool hasNewIndex;

    /// <summary>Checks the indexes of all maps of a host, and defines the new ones if all have passed.</summary>
    /// <exception cref="LoomException">IndexNotBuilt, with a line for each index that could never serve.</exception>
    public static async Task RequireAsync(ILoomStore store, IEnumerable<MapIndexes> maps, CancellationToken ct)
    {
        IndexAdmission[] all = [.. from map in maps where map.All.Count > 0 select new IndexAdmission(store, map)];
        await RequireEachAsync(all, one => one.CheckAsync(ct), ct).ConfigureAwait(false);

        // This comes last, because an index that a refused release leaves behind might refuse the writes of the old one.
        // Only the attempt shows whether the catalog has room.
        await RequireEachAsync(all.Where(one => one.hasNewIndex), one => one.DefineAsync(ct), ct).ConfigureAwait(false);
    }

    private static async Task RequireEachAsync(
        IEnumerable<IndexAdmission> all,
        Func<IndexAdmission, Task<List<string>>> step,
        CancellationToken ct
    )
    {
        List<string>[] reasons = await Task.WhenAll(all.Select(one => RunAsync(() => step(one), ct)))
            .ConfigureAwait(false);
        string text = string.Join('\n', reasons.SelectMany(lines => lines));
        if (text.Length > 0)
        {
            throw new LoomException(
                LoomErrorCode.IndexNotBuilt,
                $"The host stops, because an index could never serve a query. No record was changed.\n{text}"
            );
        }
    }

    /// <summary>Runs one step of the check until the cluster answers, and returns its reasons for a refusal.</summary>
    private static async Task<List<string>> RunAsync(Func<Task<List<string>>> step, CancellationToken ct)
    {
        try
        {
            return await Retries
                .RunAsync<List<string>>(
                    () => new(step()),
                    (error, _) => error.MayRetryIfIdempotent ? RetryAfter : null,
                    ct
                )
                .ConfigureAwait(false);
        }
        catch (Exception error) when (error is LoomException or ObjectDisposedException)
        {
            // Each release would get this error, as with a wrong password. The IndexDeployment meets it too, and logs it.
            return [];
        }
    }

    private async Task<List<string>> CheckAsync(CancellationToken ct)
    {
        StoredIndex[] stored = await definitions.ReadAsync(ct).ConfigureAwait(false);
        if (await definitions.IsTableAsync(ct).ConfigureAwait(false))
        {
            return [.. map.All.Where(own => own.In(stored) is null).Select(own => IndexAdvice.OnTable(map, own))];
        }

        List<IndexLayout> untried = [];
        foreach (IndexLayout own in map.All)
        {
            if (await IsUntriedAsync(own, own.In(stored), ct).ConfigureAwait(false))
            {
                untried.Add(own);
            }
        }

        if (untried.Count == 0)
        {
            return [];
        }

        KeyValue[] records = await ReadEndsAsync(ct).ConfigureAwait(false);
        List<string> reasons = [.. untried.Select(own => FirstMisfit(own, records)).OfType<string>()];
        IndexLayout[] added = [.. untried.Where(own => own.In(stored) is null)];
        hasNewIndex = added.Length > 0;
        if (hasNewIndex && IndexAdvice.TooMany(map, stored.Select(one => one.Id)) is { } tooMany)
        {
            reasons.Add(tooMany);
        }

        foreach (IndexLayout own in added)
        {
            if (await FindRefusalAsync(own, ct).ConfigureAwait(false) is { } refusal)
            {
                reasons.Add(refusal);
            }
        }

        return reasons;
    }

    /// <summary>Returns whether no release with this version of the map has run with the index before.</summary>
    private async Task<bool> IsUntriedAsync(IndexLayout own, StoredIndex? known, CancellationToken ct)
    {
        if (known is null)
        {
            return await store.GetAsync(map.Keys.Dropped(own.Id), ReadConsistency.Local, ct).ConfigureAwait(false)
                is null;
        }

        if (map.Version <= Math.Max(1, known.VerifiedVersion) || known.Problem is not null)
        {
            return false;
        }

        // The start of an older server resets the verified version. But the shape keeps each version that has written.
        RangeResult read = await store
            .RangeAsync(StoredShape.Query(map.Keys.Records), ReadConsistency.Local, ct)
            .ConfigureAwait(false);
        MapShape? shape = read.KeyValues is [var only] ? MapShape.Read(only.Value.Span) : null;
        return shape?.Versions.ContainsKey(map.Version) != true;
    }

    private async Task<KeyValue[]> ReadEndsAsync(CancellationToken ct)
    {
        RangeQuery query = new(map.Keys.Records) { Limit = RecordsAtEachEnd };
        RangeResult first = await Scan.StepAsync(new(store), query, ReadConsistency.Local, ct).ConfigureAwait(false);
        if (!first.HasMore)
        {
            return [.. first.KeyValues];
        }

        query = query with { SortOrder = SortOrder.Descend };
        RangeResult last = await Scan.StepAsync(new(store), query, ReadConsistency.Local, ct).ConfigureAwait(false);
        return [.. first.KeyValues, .. last.KeyValues];
    }

    /// <summary>Describes the first record that the application can read, but that would keep queries from using the index.</summary>
    private string? FirstMisfit(IndexLayout own, KeyValue[] records)
    {
        foreach (KeyValue record in records)
        {
            try
            {
                _ = own.ValuesOf(record);
            }
            catch (LoomException error) when (error is { Code: LoomErrorCode.IndexNotBuilt, InnerException: null })
            {
                return IndexAdvice.NotStored(map, own, record);
            }
            catch (LoomException error)
                when (error.Code is LoomErrorCode.IndexNotBuilt or LoomErrorCode.RequestTooLarge)
            {
                return IndexAdvice.CannotHold(map, own, error);
            }
            catch (LoomException error) when (error.Code is LoomErrorCode.UnreadableRecord or LoomErrorCode.OutdatedMap)
            {
                // That is a fault of the record or the work of a newer release, and says nothing about the index.
            }
        }

        return null;
    }

    /// <summary>
    /// Sends the definition under a condition that is never true. The store checks the request and the user's rights all the
    /// same, and defines nothing.
    /// </summary>
    private async Task<string?> FindRefusalAsync(IndexLayout own, CancellationToken ct)
    {
        Compare never = new(KeyRange.Single(map.Keys.Record([])), CompareTarget.Version, CompareOperator.Less);
        try
        {
            Transaction trial = new([never], [IndexOperation.Define(map.Keys, own.Definition)], []);
            await store.TransactAsync(trial, null, ct).ConfigureAwait(false);
            return null;
        }
        catch (LoomException refusal) when (refusal.Code == LoomErrorCode.PermissionDenied)
        {
            return IndexAdvice.NoRight(map, own);
        }
        catch (LoomException refusal) when (refusal.Code == LoomErrorCode.InvalidRequest)
        {
            return IndexAdvice.NotAccepted(map, own, refusal);
        }
    }

    private async Task<List<string>> DefineAsync(CancellationToken ct)
    {
        try
        {
            await definitions.DefineMissingAsync(ct).ConfigureAwait(false);
            return [];
        }
        catch (LoomException refusal) when (refusal.Code == LoomErrorCode.TooManyIndexes)
        {
            return [IndexAdvice.NoRoom(map)];
        }
    }
}
