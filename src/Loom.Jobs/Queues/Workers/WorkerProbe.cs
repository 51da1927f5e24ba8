using Loom.Core.Locks;

namespace Loom.Jobs;

/// <summary>Tells a test's clock whether a worker has work now, and when it will next have some.</summary>
/// <remarks>
/// A worker runs on its own threads, so a test's clock could run ahead of it. The clock therefore asks before each
/// step. A worker counts as idle only if its view has caught up with the store, its loops are asleep, and the store has
/// not changed during the check.
/// </remarks>
internal sealed class WorkerProbe(WorkerParts worker, QueueWatch watch, QueueUpkeep upkeep, IdleWait claims)
    : IBackgroundWork
{
    private long caughtUpAt;

    /// <summary>
    /// The jobs that the worker's runner is running. It is null if there is no runner, because the worker's caller
    /// claims and runs the jobs itself.
    /// </summary>
    public WorkerLoad? Load { get; set; }

    public async ValueTask<DateTimeOffset> IdleUntilAsync(bool withHandlers)
    {
        try
        {
            // A worker without a quorum can do nothing, so the clock must not wait for it.
            if (watch.IsStalled || upkeep.IsStalled || (withHandlers && await IsCutOffAsync().ConfigureAwait(false)))
            {
                return DateTimeOffset.MaxValue;
            }

            long revision = await RevisionAsync().ConfigureAwait(false);
            if (revision != caughtUpAt && !await HasCaughtUpAsync().ConfigureAwait(false))
            {
                return DateTimeOffset.MinValue;
            }

            caughtUpAt = revision;
            DateTimeOffset until = upkeep.Wait.IdleUntil();
            DateTimeOffset claim =
                Load is { IsIdle: true } && claims.IdleUntil() is var next && Load.IsIdle && worker.Hooks.IsIdle
                    ? next
                    : DateTimeOffset.MinValue;
            if ((claim < until ? claim : until) > worker.Store.Time.GetUtcNow() + worker.Options.SilenceTimeout)
            {
                await worker.Lease.ReleaseAsync().ConfigureAwait(false);
            }

            if (withHandlers && Load is not null && claim < until)
            {
                until = claim;
            }

            return await RevisionAsync().ConfigureAwait(false) == revision ? until : DateTimeOffset.MinValue;
        }
        catch (Exception exception) when (exception is LoomException or ObjectDisposedException)
        {
            worker.Store.DroppedErrors.Note(exception, "check whether a worker is idle");
            return DateTimeOffset.MaxValue;
        }
    }

    private async ValueTask<bool> IsCutOffAsync() =>
        !(await worker.Store.GetInfoAsync().ConfigureAwait(false)).HasQuorum;

    /// <summary>
    /// Returns whether the worker's copy of the queue is up to date: no watched key was put after that copy's revision,
    /// and none that it has was deleted.
    /// </summary>
    private async ValueTask<bool> HasCaughtUpAsync()
    {
        JobKeys keys = worker.Keys;
        (long revision, int mirrored) = worker.View.Summary;
        RangeQuery newer = new(keys.Live.All)
        {
            MinModRevision = new Revision(revision + 1),
            KeysOnly = true,
            Limit = 1,
        };
        return revision > 0
            && await ReadAsync(newer).ConfigureAwait(false) is { KeyValues.Count: 0, TotalCount: var all }
            && all - (await ReadAsync(new(keys.Timer.All) { CountOnly = true }).ConfigureAwait(false)).TotalCount
                >= mirrored;
    }

    private async ValueTask<long> RevisionAsync() =>
        (await ReadAsync(new(worker.Keys.Control.All) { CountOnly = true }).ConfigureAwait(false)).Revision.Number;

    private ValueTask<RangeResult> ReadAsync(RangeQuery query) => worker.Store.RangeAsync(query, ReadConsistency.Local);
}
