using Loom.Store.Locks;

namespace Loom.Jobs;

/// <summary>Tells a test's clock whether a worker has work now, and when it has its next.</summary>
internal sealed class WorkerProbe(WorkerParts worker, QueueWatch watch, QueueUpkeep upkeep, IdleWait claims)
    : IBackgroundWork
{
    private long caughtUpAt;

    /// <summary>Null: the worker's caller claims and runs the jobs.</summary>
    public WorkerLoad? Load { get; set; }

    public async ValueTask<DateTimeOffset> IdleUntilAsync(bool withHandlers)
    {
        try
        {
            // A worker without a quorum does nothing, however long the clock waits.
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
            if ((claim < until ? claim : until) > worker.Store.Time.GetUtcNow() + worker.Options.LeaseTimeToLive)
            {
                await worker.Lease.ReleaseAsync().ConfigureAwait(false);
            }

            until = withHandlers && Load is not null && claim < until ? claim : until;
            return await RevisionAsync().ConfigureAwait(false) == revision ? until : DateTimeOffset.MinValue;
        }
        catch (Exception exception) when (exception is LoomException or ObjectDisposedException)
        {
            return DateTimeOffset.MaxValue;
        }
    }

    private async ValueTask<bool> IsCutOffAsync() =>
        !(await worker.Store.GetInfoAsync().ConfigureAwait(false)).HasQuorum;

    /// <summary>No key was put behind the view's revision, and none has left.</summary>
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
