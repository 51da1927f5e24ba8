using System.Globalization;
using Loom.Core.Model;
using Loom.Core.Runtime;

namespace Loom.Core.Records;

/// <summary>
/// Runs one call of <c>LoadAsync</c>. It splits the records into transactions, and serializes the next batch while one
/// is being sent. Only one is sent at a time, so the stored records are always the first ones of the source.
/// </summary>
internal sealed class MapLoader<TKey, TValue>(
    MapLayout<TKey, TValue> map,
    Writer writer,
    bool overwrites,
    CancellationToken ct
)
{
    /// <summary>
    /// The maximum number of records in one transaction. It is small because all other writes of the cluster wait while
    /// a transaction is applied.
    /// </summary>
    private const int MaxRecords = 1000;

    private const int MaxBytes = 512 << 10;

    private readonly RecentIds recent = new();
    private readonly BulkPace pace = new(writer.Store.AskPaceAsync);
    private long stored;

    /// <summary>
    /// Stores all values in the map, each under the key that <paramref name="keyOf"/> returns, in as many transactions
    /// as needed.
    /// </summary>
    /// <returns>How many records it has stored.</returns>
    public async Task<long> RunAsync(IAsyncEnumerable<TValue> values, Func<TValue, TKey> keyOf)
    {
        writer.ThrowIfInTransaction();
        try
        {
            await SendAllAsync(values, keyOf).ConfigureAwait(false);
            return stored;
        }
        catch (Exception error) when (stored > 0 && error is not OperationCanceledException)
        {
            // The error says that nothing was applied, which is true only of its own transaction.
            string advice = overwrites
                ? "load all records again, which replaces those"
                : "load the rest, or load all again with overwrite: true";
            throw new OutcomeUnknownException(
                (error as LoomException)?.Code ?? LoomErrorCode.InvalidRequest,
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"The load of the map '{map.Name}' has stopped, and its first {stored:N0} records are stored. Correct what the inner exception names, and {advice}."
                ),
                error
            );
        }
    }

    private async Task SendAllAsync(IAsyncEnumerable<TValue> values, Func<TValue, TKey> keyOf)
    {
        Task sending = Task.CompletedTask;
        List<(string Id, NewRecord Next)> batch = [];
        long bytes = 0;
        try
        {
            await foreach (TValue value in values.WithCancellation(ct).ConfigureAwait(false))
            {
                string id = map.IdOf(keyOf(value));
                if (!recent.TryAdd(id))
                {
                    throw new ArgumentException(
                        $"Two records of the load have the key {KeyText.Show(map.RecordPrefix + id)}, so one would be lost. Give each record its own key, for example from NextIdAsync, or remove the duplicates with DistinctBy.",
                        nameof(keyOf)
                    );
                }

                NewRecord next = map.Prepare(id, value);
                batch.Add((id, next));
                bytes += id.Length + next.Bytes.Length;
                if (batch.Count == MaxRecords || bytes >= MaxBytes)
                {
                    await sending.ConfigureAwait(false);
                    if (stored > 0)
                    {
                        await pace.WaitAsync(ct).ConfigureAwait(false);
                    }

                    sending = SendAsync(batch);
                    batch = [];
                    bytes = 0;
                }
            }
        }
        finally
        {
            // Wait also after an error of the source, so that no write is still under way when the call returns.
            await sending.ConfigureAwait(false);
        }

        if (batch.Count > 0)
        {
            await SendAsync(batch).ConfigureAwait(false);
        }
    }

    private async ValueTask WriteAsync(LoomTransaction t, List<(string Id, NewRecord Next)> batch)
    {
        if (!overwrites)
        {
            await RequireNewAsync(t, batch).ConfigureAwait(false);
        }
        else if (
            writer.Store is not ILoomLocalStore
            && !await MapWrites.AllowsBlindPutAsync(map, t.Reader).ConfigureAwait(false)
        )
        {
            // Each put reads its old record then. Through a client, this one request serves all those reads.
            await ReadAsync(t, batch).ConfigureAwait(false);
        }

        batch.ForEach(one => t.Write(map, one.Id, one.Next, null));
    }

    /// <summary>Throws if one of the records exists. The transaction then commits only while none does.</summary>
    private async ValueTask RequireNewAsync(LoomTransaction t, List<(string Id, NewRecord Next)> batch)
    {
        KeyValue?[] found = await ReadAsync(t, batch).ConfigureAwait(false);
        if (Array.Find(found[..batch.Count], static record => record is not null) is { } existing)
        {
            // If the class does not fit the map, overwriting is no way out.
            await t.Reader.CheckShapeAsync(map.Shape, hasRecord: true, ct).ConfigureAwait(false);
            throw new LoomException(
                LoomErrorCode.RecordExists,
                $"The load has met the record {KeyText.Show(KeyText.Of(existing.Key))}, which exists already. Nothing of its transaction was applied, and no record was replaced. Leave out the records that exist, or pass overwrite: true to replace them."
            );
        }
    }

    /// <summary>Reads the records, and then the version key, for which the puts would need a request of their own.</summary>
    private ValueTask<KeyValue?[]> ReadAsync(LoomTransaction t, List<(string Id, NewRecord Next)> batch) =>
        t.Reader.ForQuery().GetManyAsync(batch.Select(one => map.KeyOf(one.Id)).Append(map.VersionKey), default, ct);

    /// <summary>Sends a batch without a read. The store tests that its records are new, unless the load overwrites.</summary>
    private async ValueTask<bool> TrySendBlindAsync(List<(string Id, NewRecord Next)> batch)
    {
        if (
            !map.Shape.Allows(writer.Store, ShapeUse.Write)
            || BlindPuts.ConditionOf(map, writer.Store) is not { } allowed
        )
        {
            return false;
        }

        List<Operation> puts = batch.ConvertAll(one => map.WriteOf(one.Id, one.Next, LeaseId.None));
        List<Compare> conditions = [allowed];
        if (!overwrites)
        {
            conditions.AddRange(puts.Cast<PutOperation>().Select(put => LowLevel.Conditions.Missing(put.Key)));
        }

        return await BlindPuts.TrySendAsync(writer, map.Indexes, new(conditions, puts, []), ct).ConfigureAwait(false)
            is not null;
    }

    private async Task SendAsync(List<(string Id, NewRecord Next)> batch)
    {
        try
        {
            if (!await TrySendBlindAsync(batch).ConfigureAwait(false))
            {
                CommitLoop loop = writer.Loop with { Timeout = map.Indexes.Timeout };
                await loop.RunAsync((LoomTransaction t) => WriteAsync(t, batch), ct).ConfigureAwait(false);
            }

            stored += batch.Count;
        }
        catch (LoomException refusal) when (Refusals.AsksForLess(refusal.Code) && batch.Count > 1)
        {
            // The indexed values are large, or the cluster's limit is small.
            int half = batch.Count / 2;
            await SendAsync(batch[..half]).ConfigureAwait(false);
            await SendAsync(batch[half..]).ConfigureAwait(false);
        }
    }
}
