using static Loom.Store.Conditions;

namespace Loom.Store.Jobs;

/// <summary>Fires the timers of a queue (J6). Every worker does, and reads them from its own replica.</summary>
internal sealed class JobTimers(WorkerParts worker)
{
    private const int MostAtOnce = 1000;

    private readonly JobKeys keys = worker.Keys;
    private readonly TransactionRunner local = (read, token) =>
        worker.Store.TransactAsync(read, ReadConsistency.Local, token);

    /// <summary>Returns when to look again, unless a timer is set before.</summary>
    public async Task<DateTimeOffset?> FireDueAsync(DateTimeOffset now, CancellationToken stop)
    {
        if (worker.View.TakeFirstTimer(now) is not { } first)
        {
            return worker.View.FirstTimer;
        }

        // Whatever fails, the next look begins here again.
        DateTimeOffset? next = first;
        try
        {
            next = await FireAsync(first, now, stop).ConfigureAwait(false);
        }
        finally
        {
            worker.View.NoteTimer(next);
        }

        return worker.View.FirstTimer;
    }

    /// <summary>Returns the time of the first timer that is left.</summary>
    private async Task<DateTimeOffset?> FireAsync(DateTimeOffset first, DateTimeOffset now, CancellationToken stop)
    {
        // The timers before the jobs: so each job is at least as new as the timers that are deleted for it.
        RangeQuery query = new(keys.Timer.All with { Start = keys.TimerAt(first, "") }) { Limit = MostAtOnce };
        RangeResult page = await JobReads.RangeAsync(local, query, stop).ConfigureAwait(false);
        Timer[] timers = [.. page.Pairs.Select(Read)];
        DateTimeOffset? next = timers.FirstOrDefault(one => one.Time > now)?.Time ?? (page.More ? first : null);

        JobReads reads = new(local, keys);
        List<Transaction> writes = [];
        foreach (IGrouping<string, Timer> job in timers.Where(one => one.Time <= now).GroupBy(one => one.Id))
        {
            JobMoves moves =
                job.Key.Length == 0
                    ? JobMoves.None
                    : JobMoves.Of(
                        keys,
                        job.Key,
                        await reads.GraphAsync(job.Key, stop).ConfigureAwait(false),
                        worker.Options,
                        now
                    );
            writes.AddRange(moves.Writes);
            if (moves.IsLast)
            {
                writes.AddRange(job.Select(one => one.Delete));
            }
            else
            {
                next = first;
            }
        }

        await JobBatches
            .RunAsync((write, token) => worker.Store.TransactAsync(write, null, token), writes, stop)
            .ConfigureAwait(false);
        return next;
    }

    /// <summary>A key that no queue wrote is due, and is of no job.</summary>
    private Timer Read(KeyValue pair)
    {
        (DateTimeOffset time, string id) = keys.TimerOf(pair.Key) ?? (DateTimeOffset.MinValue, "");
        return new Timer(
            time,
            pair.Value.IsEmpty ? id : JobKeys.GraphOf(id),
            new([ModRevision(pair.Key) == pair.ModRevision], [new DeleteOperation(KeyRange.Single(pair.Key))], [])
        );
    }

    private sealed record Timer(DateTimeOffset Time, string Id, Transaction Delete);
}
