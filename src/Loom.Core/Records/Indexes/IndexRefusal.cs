using Loom.Core.Model;

namespace Loom.Core.Records;

/// <summary>Handles a commit that the store has refused because of the indexes of one map.</summary>
/// <remarks>
/// The store returns only an error code, so this class reads the stored indexes to find the cause. If it can fix the
/// cause, for example by defining an index, it does so, and the commit is retried.
/// Otherwise it throws an error that names the index.
/// </remarks>
internal sealed class IndexRefusal(ILoomStore store, MapIndexes map, Transaction refused)
{
    private readonly List<PutOperation> puts = refused.Puts().FindAll(put => map.Keys.Records.Contains(put.Key.Span));

    /// <summary>
    /// Returns whether an error has one of the codes with which the store refuses a write because of an index.
    /// </summary>
    public static bool Is(LoomException error) =>
        error.Code is LoomErrorCode.OutdatedMap or LoomErrorCode.IndexNotBuilt or LoomErrorCode.UniqueViolation;

    /// <summary>
    /// Returns whether a transaction writes records outside of these maps, or keys that only the store may write. No map
    /// can explain or fix the refusal of such a write.
    /// </summary>
    public static bool BypassesMaps(Transaction transaction, IEnumerable<MapIndexes> maps) =>
        transaction
            .Puts()
            .Exists(put =>
                MapKeys.PartOf(put.Key.Span, out _) == MapPart.Record
                && !maps.Any(map => map.Keys.Records.Contains(put.Key.Span))
            ) || transaction.Written().Exists(range => MapKeys.PartOf(range.Start.Span, out _) == MapPart.Fill);

    /// <summary>
    /// Explains why the store has refused a transaction as too large or too expensive, if the indexed values of one record
    /// are the cause. Otherwise it returns.
    /// </summary>
    public static void ThrowIfValuesAreTooLarge(Transaction refused, IEnumerable<MapIndexes> maps)
    {
        foreach (MapIndexes map in maps)
        {
            foreach (PutOperation put in refused.Puts().Where(put => map.Keys.Records.Contains(put.Key.Span)))
            {
                long bytes = map.All.Sum(index =>
                    new IndexValues(index.Definition.ValuesOf(map.Keys.IdOf(put.Key).Span, put.Value, out _)).Bytes
                );
                IndexErrors.ThrowIfTooLarge(KeyText.Of(put.Key), bytes);
            }
        }
    }

    /// <summary>
    /// Fixes the cause for which the store has refused a commit because of this map's indexes, or throws an error that
    /// explains it. It returns if another attempt may succeed, or if this map was not the cause.
    /// </summary>
    /// <param name="code">The error code of the refusal.</param>
    /// <param name="mayWait">Whether the call still has time to wait for a build.</param>
    /// <param name="ct">Stops the waiting.</param>
    public async Task ResolveAsync(LoomErrorCode code, bool mayWait, CancellationToken ct)
    {
        if (puts.Count == 0)
        {
            return;
        }

        StoredIndex[] stored = await DefineAsync(code, ct).ConfigureAwait(false);
        foreach (StoredIndex index in stored)
        {
            List<Claim> wanted = ClaimsIn(index);
            if (
                code != LoomErrorCode.OutdatedMap
                && index.Definition is { IsUnique: true }
                && (index.IsBuilt || map.Has(index.Id))
            )
            {
                await CheckAsync(index, wanted, mayWait, ct).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Defines the map's indexes, and returns the stored ones. It throws if a unique one cannot be defined.</summary>
    private async Task<StoredIndex[]> DefineAsync(LoomErrorCode code, CancellationToken ct)
    {
        try
        {
            return await new IndexDefinitions(store, map).DefineForWriteAsync(ct).ConfigureAwait(false);
        }
        catch (LoomException denial)
            when (denial.Code == LoomErrorCode.PermissionDenied
                && code == LoomErrorCode.IndexNotBuilt
                && !map.All.Any(own => own.Definition.IsUnique)
            )
        {
            // The user has rights for only a part of the map. The next attempt names no index.
            return [];
        }
    }

    /// <summary>
    /// Throws if a value that the commit adds to a unique index is taken, or if the index is not built and the call
    /// cannot wait for its build.
    /// </summary>
    private async Task CheckAsync(StoredIndex index, List<Claim> wanted, bool mayWait, CancellationToken ct)
    {
        IndexLayout? unbuilt = index.IsBuilt ? null : map.All.First(own => own.Id == index.Id);
        Claim[] added = await WithoutEntriesAsync(index, wanted, ct).ConfigureAwait(false);
        if (unbuilt is not null && await FindKeptAsync(index, added, ct).ConfigureAwait(false) is { Count: > 0 } kept)
        {
            // Once these records are indexed, the store sees that they take no new value, and need not wait for the build.
            await new IndexDefinitions(store, map).IndexNowAsync(unbuilt, kept, ct).ConfigureAwait(false);
            added = await WithoutEntriesAsync(index, added, ct).ConfigureAwait(false);
        }

        await RequireFreeAsync(index, wanted, added, ct).ConfigureAwait(false);
        if (added.Length > 0 && unbuilt is not null && (!mayWait || index.Problem is not null))
        {
            throw IndexErrors.NotBuilt(map, unbuilt, index.Problem);
        }
    }

    /// <summary>Returns the claims for which the index has no entry yet.</summary>
    private async Task<Claim[]> WithoutEntriesAsync(
        StoredIndex index,
        IReadOnlyList<Claim> claims,
        CancellationToken ct
    )
    {
        RangeQuery[] queries =
        [
            .. from claim in claims
            let position = map.Keys.Entry(index.Id, claim.Value.Span, claim.Id.Span)
            select new RangeQuery(new KeyRange(position, (byte[])[.. position, 0]))
            {
                CountOnly = true,
                Source = RangeSource.IndexAsIs,
            },
        ];
        RangeResult[] found = await RangeBatch
            .ReadAsync(store, queries, ReadConsistency.Local, ct)
            .ConfigureAwait(false);
        return [.. claims.Where((_, i) => found[i].TotalCount == 0)];
    }

    /// <summary>Returns the keys of the stored records that already have a value which the commit claims for them.</summary>
    private async Task<List<ReadOnlyMemory<byte>>> FindKeptAsync(
        StoredIndex index,
        Claim[] claims,
        CancellationToken ct
    )
    {
        ILookup<KeyRange, ReadOnlyMemory<byte>> byRecord = claims.ToLookup(
            one => KeyRange.Single(map.Keys.Record(one.Id.Span)),
            one => one.Value
        );
        KeyValue?[] records = await new Reader(store)
            .GetManyAsync(byRecord.Select(one => one.Key.Start.ToArray()), default, ct)
            .ConfigureAwait(false);
        return [.. records.OfType<KeyValue>().Where(KeepsValue).Select(record => record.Key)];

        bool KeepsValue(KeyValue record)
        {
            ReadOnlyMemory<byte>[] stored = index.Definition.ValuesOf(
                map.Keys.IdOf(record.Key).Span,
                record.Value,
                out _
            );
            return new SortedSet<ReadOnlyMemory<byte>>(stored, ByteOrder.Instance).Overlaps(
                byRecord[KeyRange.Single(record.Key)]
            );
        }
    }

    /// <summary>Returns the values of the commit's records that a unique index would check, as the store does.</summary>
    /// <exception cref="LoomException">OutdatedMap: the index cannot read one of the records.</exception>
    private List<Claim> ClaimsIn(StoredIndex index)
    {
        List<Claim> claims = [];
        foreach (PutOperation put in puts.Where(one => !one.KeepValue && !one.Adds))
        {
            ReadOnlyMemory<byte> id = map.Keys.IdOf(put.Key);
            try
            {
                SelectorRun run = SelectorRun.On(id, put.Value);
                ReadOnlyMemory<byte>[] values = run.ValuesOf(index.Definition.Selector);
                if (map.Has(index.Id) || !run.HasOnlyDefaults)
                {
                    claims.AddRange(
                        values.Where(value => !MapKeys.HasNull(value.Span)).Select(value => new Claim(id, value))
                    );
                }
            }
            catch (Exception reason) when (reason is not OutOfMemoryException)
            {
                throw IndexErrors.Misfit(map, index, KeyText.Of(id), reason);
            }
        }

        return claims;
    }

    /// <summary>
    /// Throws <c>UniqueViolationException</c> if an added value has another owner: another record of this commit, or a
    /// stored record that the commit does not write.
    /// </summary>
    private async Task RequireFreeAsync(StoredIndex index, List<Claim> wanted, Claim[] added, CancellationToken ct)
    {
        ILookup<string, Claim> byValue = wanted.ToLookup(one => KeyText.Of(one.Value));
        List<KeyRange> written = refused.Written();
        RangeQuery[] queries = Array.ConvertAll(added, one => new RangeQuery(map.Keys.Entries(index.Id, one.Value.Span))
        {
            Limit = 100,
            KeysOnly = true,
            Source = RangeSource.IndexAsIs,
        });
        RangeResult[] found = await RangeBatch
            .ReadAsync(store, queries, ReadConsistency.Local, ct)
            .ConfigureAwait(false);
        for (int i = 0; i < added.Length; i++)
        {
            string id = KeyText.Of(added[i].Id);
            string? owner = found[i]
                .KeyValues.Select(entry => index.Definition.Split(entry.Key).Id)
                .Where(other => map.Keys.Record(other.Span) is var key && !written.Exists(range => range.Contains(key)))
                .Concat(byValue[KeyText.Of(added[i].Value)].Select(other => other.Id))
                .Select(KeyText.Of)
                .FirstOrDefault(other => other != id);
            if (owner is not null)
            {
                throw IndexErrors.Taken(map, index, id, owner);
            }
        }
    }

    /// <summary>The id of a record, and a value that the commit wants it to have in a unique index.</summary>
    private readonly record struct Claim(ReadOnlyMemory<byte> Id, ReadOnlyMemory<byte> Value);
}
