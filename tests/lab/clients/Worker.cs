using System.Text.Json;

namespace Loom.Lab.Clients;

/// <summary>One call after the other. It repeats nothing: that is the client's task.</summary>
internal sealed class Worker(ILoomStore store, string node, int process, Random random, History history)
{
    private readonly Dictionary<string, long?> lastRead = [];
    private long newest;

    public async Task RunAsync(Func<bool> isOver)
    {
        while (!isOver())
        {
            string key = $"k{random.Next(4)}";
            await (
                (random.Next(10), lastRead.GetValueOrDefault(key)) switch
                {
                    (< 2, _) => ReadLocallyAsync(key),
                    (< 6, _) => PutAsync(key),
                    (< 8, long old) => SwapAsync(key, old),
                    _ => ReadAsync(key),
                }
            );
            await Task.Delay(random.Next(20));
        }
    }

    private static byte[] Bytes(long value) => JsonSerializer.SerializeToUtf8Bytes(value);

    private static byte[] Bytes(string key) => System.Text.Encoding.UTF8.GetBytes(key);

    // The checker knows only linearizable reads. A local one must not go back behind what this caller has seen.
    private async Task ReadLocallyAsync(string key)
    {
        try
        {
            RangeResult read = await store.RangeAsync(new RangeQuery(KeyRange.Single(key)), ReadConsistency.Local);
            if (read.Revision.Number < newest)
            {
                history.Violations.Enqueue($"{node} has read revision {read.Revision.Number} after {newest}.");
            }

            newest = Math.Max(newest, read.Revision.Number);
        }
        catch (LoomException error) when (error.IsTransient) { }
    }

    private Task ReadAsync(string key) => RecordAsync("read", key, null, written: null, async line =>
        {
            RangeResult read = await store.RangeAsync(
                new RangeQuery(KeyRange.Single(key)),
                ReadConsistency.Linearizable
            );
            KeyValue? pair = read.KeyValues.SingleOrDefault();
            line["result"] = lastRead[key] = pair is null ? null : JsonSerializer.Deserialize<long>(pair.Value.Span);
            line["mod"] = pair?.ModRevision.Number ?? 0;
            return (read.Revision, false, false);
        });

    private Task PutAsync(string key)
    {
        long value = history.NextValue();
        return RecordAsync("write", key, value, value, async _ =>
        {
            PutResult put = await store.PutAsync(new PutOperation(Bytes(key), Bytes(value)));
            return (put.Revision, true, put.WasConfirmedByRetry);
        });
    }

    private Task SwapAsync(string key, long old)
    {
        long value = history.NextValue();
        Compare isOld = new(KeyRange.Single(key), CompareTarget.Value, CompareOperator.Equal, value: Bytes(old));
        return RecordAsync("cas", key, new[] { old, value }, value, async line =>
        {
            TransactionResult swap = await store.TransactAsync(t => t.When(isOld).Put(Bytes(key), Bytes(value)));
            line["result"] = swap.Succeeded;
            lastRead[key] = swap.Succeeded ? value : null;
            return (swap.Revision, swap.Succeeded, swap.WasConfirmedByRetry);
        });
    }

    private async Task RecordAsync(
        string kind,
        string key,
        object? value,
        long? written,
        Func<Dictionary<string, object?>, Task<(Revision At, bool HasWritten, bool Deduplicated)>> call
    )
    {
        Dictionary<string, object?> line = new()
        {
            ["process"] = process,
            ["node"] = node,
            ["op"] = kind,
            ["key"] = key,
            ["value"] = value,
            ["invoke"] = History.Now,
        };
        try
        {
            (Revision at, bool hasWritten, bool deduplicated) = await call(line);
            (line["type"], line["rev"], newest) = ("ok", at.Number, Math.Max(newest, at.Number));
            Note(written, hasWritten ? at.Number : null);
            if (deduplicated)
            {
                history.CountDeduplicated();
            }
        }
        catch (LoomException error)
        {
            bool isUnknown = written is not null && error.Outcome != WriteOutcome.NotApplied;
            (line["type"], line["error"]) = (isUnknown ? "info" : "fail", $"{error.Code}: {error.Message}");
            Note(isUnknown ? null : written, null);
        }

        history.Add(line);
    }

    private void Note(long? written, long? revision)
    {
        if (written is { } value && revision is { } at)
        {
            history.Acknowledged[value] = at;
        }
        else if (written is { } refused)
        {
            history.Refused.Add(refused);
        }
    }
}
