using static Loom.Store.Conditions;

namespace Loom.Store.Jobs;

/// <summary>Fires the timers of a queue (J6). Every worker does, and reads them from its own replica.</summary>
internal sealed class JobTimers(WorkerParts worker)
{
    private const int MostAtOnce = 1000;

    private readonly JobKeys keys = worker.Keys;
    private readonly TransactionRunner local = (read, token) =>
        worker.Store.TransactAsync(read, ReadConsistency.Local, token);
    private readonly TransactionRunner write = (moves, token) => worker.Store.TransactAsync(moves, null, token);
    private bool wasRefused;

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
            if (wasRefused)
            {
                await FireEachAsync(first, now, stop).ConfigureAwait(false);
                wasRefused = false;
            }

            next = await FireTogetherAsync(first, now, stop).ConfigureAwait(false);
        }
        catch (LoomException refusal) when (!QueueView.IsMendedByReading(refusal))
        {
            wasRefused = true;
            throw;
        }
        finally
        {
            worker.View.NoteTimer(next);
        }

        return worker.View.FirstTimer;
    }

    /// <summary>Returns the time of the first timer that is left.</summary>
    private async Task<DateTimeOffset?> FireTogetherAsync(
        DateTimeOffset first,
        DateTimeOffset now,
        CancellationToken stop
    )
    {
        RangeResult page = await PageAsync(keys.TimerAt(first, ""), stop).ConfigureAwait(false);
        Timer[] timers = [.. page.Pairs.Select(Read)];
        DateTimeOffset? next = timers.FirstOrDefault(one => one.Time > now)?.Time ?? (page.More ? first : null);
        List<Transaction> writes = [];
        foreach (IGrouping<string, Timer> job in DueByJob(timers, now))
        {
            JobMoves moves = await MovesAsync(job, isFull: false, now, stop).ConfigureAwait(false);
            writes.AddRange(moves.Writes);
            next = moves.IsLast ? next : first;
        }

        await JobBatches.RunAsync(write, writes, stop).ConfigureAwait(false);
        return next;
    }

    /// <summary>
    /// A job that the store refuses must not hold up the others. Above all, a full store must still forget the jobs that
    /// have expired (J5). Throws the last refusal after all timers that are due.
    /// </summary>
    private async Task FireEachAsync(DateTimeOffset first, DateTimeOffset now, CancellationToken stop)
    {
        LoomException? refused = null;
        bool isFull = false;
        for (byte[]? from = keys.TimerAt(first, ""); from is not null; )
        {
            RangeResult page = await PageAsync(from, stop).ConfigureAwait(false);
            Timer[] timers = [.. page.Pairs.Select(Read)];
            foreach (IGrouping<string, Timer> job in DueByJob(timers, now))
            {
                try
                {
                    await FireOneAsync(job, isFull, now, stop).ConfigureAwait(false);
                }
                catch (LoomException refusal) when (!QueueView.IsMendedByReading(refusal))
                {
                    refused = refusal;
                    if (refusal.Code == LoomErrorCode.NoSpace && !isFull)
                    {
                        isFull = true;
                        await FireOneAsync(job, isFull, now, stop).ConfigureAwait(false);
                    }
                }
            }

            from = page.More && timers[^1].Time <= now ? JobReads.After(page.Pairs[^1].Key) : null;
        }

        if (refused is not null)
        {
            throw refused;
        }
    }

    private async Task FireOneAsync(
        IGrouping<string, Timer> job,
        bool isFull,
        DateTimeOffset now,
        CancellationToken stop
    )
    {
        JobMoves moves;
        do
        {
            moves = await MovesAsync(job, isFull, now, stop).ConfigureAwait(false);
            if (isFull && !moves.OnlyDeletes)
            {
                return;
            }

            await JobBatches.RunAsync(write, moves.Writes, stop).ConfigureAwait(false);
        } while (!moves.IsLast);
    }

    private static IEnumerable<IGrouping<string, Timer>> DueByJob(Timer[] timers, DateTimeOffset now) =>
        timers.Where(one => one.Time <= now).GroupBy(one => one.Id);

    private ValueTask<RangeResult> PageAsync(byte[] from, CancellationToken stop) =>
        JobReads.RangeAsync(local, new(keys.Timer.All with { Start = from }) { Limit = MostAtOnce }, stop);

    /// <summary>The job is read after its timers, so it is at least as new as the timers that are deleted for it.</summary>
    private async ValueTask<JobMoves> MovesAsync(
        IGrouping<string, Timer> job,
        bool isFull,
        DateTimeOffset now,
        CancellationToken stop
    )
    {
        (StoredJob?, List<StoredJob>) read =
            job.Key.Length == 0
                ? (null, [])
                : await new JobReads(local, keys).GraphAsync(job.Key, stop).ConfigureAwait(false);
        JobMoves moves = (isFull ? JobMoves.OfFullStore(keys, read, now - worker.Options.KeepDone) : null)
            ?? JobMoves.Of(keys, job.Key, read, worker.Options, now);
        return moves.IsLast ? new([.. moves.Writes, .. job.Select(one => one.Delete)]) : moves;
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
