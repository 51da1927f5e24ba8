using System.Text.Json.Nodes;

namespace Loom.AspNetCore.Dashboard;

/// <summary>
/// Lists the versions of a key, newest first. Each older version is found by reading at the revision just before the
/// newer one. A read cannot find a deletion, so a watch for deletions leads back to the time before the key was
/// deleted.
/// </summary>
internal static class DashboardHistory
{
    private const int Rows = 20;
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(10);

    /// <summary>
    /// Returns one page of versions, from the revision <c>upTo</c> backwards, or from now if that is 0. The field
    /// <c>next</c> of the result is the <c>upTo</c> of the next page.
    /// </summary>
    public static async Task<JsonObject> ReadAsync(DashboardCall call)
    {
        byte[] key = call.Bytes("key");
        LoomStatus status = call.Store.Status;
        long at = call.Number("upTo") is > 0 and long given ? given : status.Revision.Number;
        long oldest = Math.Max(1, status.CompactRevision.Number);
        List<JsonNode> rows = [];
        Stack<long>? deletions = null;

        // This read only checks the caller's right to read the key, because the loop below may read nothing.
        _ = DashboardKeys.Count(call.Store, KeyRange.Single(key));
        while (at >= oldest && rows.Count < Rows)
        {
            if (DashboardKeys.At(call.Store, key, at) is { } pair)
            {
                rows.Add(DashboardKeys.Row(pair));
                at = pair.ModRevision.Number - 1;
                continue;
            }

            deletions ??= await DeletionsAsync(call, key, oldest + 1, at);
            if (deletions.TryPop(out long deleted))
            {
                rows.Add(new JsonObject { ["revision"] = deleted, ["deleted"] = true });
            }

            at = deleted - 1;
        }

        foreach (JsonNode row in rows)
        {
            DateTimeOffset? time = await call.Store.TimeOfAsync(new Revision((long)row["revision"]!), call.Token);
            row["time"] = time?.ToUnixTimeMilliseconds();
        }

        return new JsonObject
        {
            ["rows"] = DashboardCall.List(rows),
            ["next"] = at >= oldest ? at : null,
            ["compacted"] = status.CompactRevision.Number,
        };
    }

    /// <summary>
    /// Returns the last revisions from <paramref name="from"/> to <paramref name="upTo"/> at which the key was deleted,
    /// as many as one page of its history can show. The newest is on top.
    /// </summary>
    private static async Task<Stack<long>> DeletionsAsync(DashboardCall call, byte[] key, long from, long upTo)
    {
        Queue<long> found = [];
        if (from > upTo)
        {
            return [];
        }

        LoomWatchStream watch = call.Store.OpenWatches();
        await using (watch)
        {
            watch.Add(0, new WatchQuery(KeyRange.Single(key)) { From = new Revision(from), IncludePuts = false });
            for (bool isMarkAsked = false; ; isMarkAsked = isMarkAsked || watch.RequestProgress())
            {
                while (watch.TryRead(out WatchMessage? message))
                {
                    WatchBatch batch = message!.Batch ?? throw message.End!;
                    foreach (
                        WatchEvent change in batch.Events.Where(change => change.KeyValue.ModRevision.Number <= upTo)
                    )
                    {
                        found.Enqueue(change.KeyValue.ModRevision.Number);
                        _ = found.Count > Rows ? found.Dequeue() : 0;
                    }

                    if (batch.Revision.Number >= upTo)
                    {
                        return new Stack<long>(found);
                    }

                    isMarkAsked &= message.Watch is not null;
                }

                await WaitAsync(watch, call.Token);
            }
        }
    }

    /// <summary>
    /// Waits at most 10 ms for the watch's next message. The wait is short because a watch sends nothing when it has
    /// replayed all past events, so the caller must then ask it which revision it has reached.
    /// </summary>
    private static async Task WaitAsync(LoomWatchStream watch, CancellationToken token)
    {
        token.ThrowIfCancellationRequested();
        using CancellationTokenSource pause = new(Pause);
        try
        {
            await watch.WaitToReadAsync(pause.Token);
        }
        catch (OperationCanceledException)
        {
            // The pause is over.
        }
    }
}
