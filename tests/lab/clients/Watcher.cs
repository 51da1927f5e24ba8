using System.Collections.Concurrent;
using System.Text.Json;

namespace Loom.Lab.Clients;

/// <summary>
/// One watch for the whole run. Each write has a value of its own, so a value that comes twice was applied twice.
/// That also checks the writes of workload.py, which observers repeat at a new source.
/// </summary>
internal sealed class Watcher
{
    private readonly ILoomStore store;
    private readonly string datacenter;
    private readonly History history;
    private readonly ConcurrentDictionary<long, long> revisions = [];
    private readonly Task watching;

    // A new cluster is at revision 1, and all later revisions are writes of the watched keys.
    private long last = 1;

    public Watcher(ILoomStore store, string datacenter, History history)
    {
        (this.store, this.datacenter, this.history) = (store, datacenter, history);
        watching = Task.Run(WatchAsync);
    }

    public int Count => revisions.Count;

    /// <summary>Waits until the watch has seen all writes. It must show each acknowledged one, and no refused one.</summary>
    public async Task FinishAsync()
    {
        long end = (await store.ReadBarrierAsync()).Number;
        for (int look = 0; look < 600 && Volatile.Read(ref last) < end && !watching.IsCompleted; look++)
        {
            await Task.Delay(100);
        }

        if (Volatile.Read(ref last) < end)
        {
            Report($"has stopped at revision {last} of {end}. {watching.Exception?.InnerException?.Message}");
            return;
        }

        foreach (
            (long value, long revision) in history.Acknowledged.Where(one =>
                revisions.GetValueOrDefault(one.Key) != one.Value
            )
        )
        {
            Report($"has not seen the value {value} at revision {revision}, where it was acknowledged.");
        }

        foreach (long value in history.Refused.Where(revisions.ContainsKey))
        {
            Report($"has seen the value {value}, whose write was said to be not applied.");
        }
    }

    private async Task WatchAsync()
    {
        await foreach (WatchBatch batch in store.WatchAsync(KeyRange.Prefix("k"), new Revision(last + 1)))
        {
            foreach (KeyValue pair in batch.Events.Select(change => change.KeyValue))
            {
                (long value, long revision) = (
                    JsonSerializer.Deserialize<long>(pair.Value.Span),
                    pair.ModRevision.Number
                );
                if (revision != last && revision != last + 1)
                {
                    Report($"has seen revision {revision} after {last}.");
                }

                if (!revisions.TryAdd(value, revision))
                {
                    Report($"has seen the value {value} at revisions {revisions[value]} and {revision}.");
                }

                Volatile.Write(ref last, revision);
            }
        }
    }

    private void Report(string what) => history.Violations.Enqueue($"The watch in {datacenter} {what}");
}
