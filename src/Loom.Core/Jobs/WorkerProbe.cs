using Loom.Store.Locks;

namespace Loom.Store.Jobs;

/// <summary>Tells a test's clock whether a worker has work now, and when it has its next.</summary>
internal sealed class WorkerProbe(WorkerParts worker, QueueUpkeep upkeep, IdleWait claims) : IBackgroundWork
{
    private long caughtUpAt;

    /// <summary>Null: the worker's caller claims and runs the jobs.</summary>
    public WorkerLoad? Load { get; set; }

    public async ValueTask<DateTimeOffset> IdleUntilAsync(bool withHandlers)
    {
        try
        {
            // A worker without a quorum does nothing, however long the clock waits.
            if (
                worker.View.IsStalled
                || upkeep.IsStalled
                || (withHandlers && await IsCutOffAsync().ConfigureAwait(false))
            )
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
            if (withHandlers && Load is not null)
            {
                DateTimeOffset claim =
                    Load.IsIdle && claims.IdleUntil() is var next && Load.IsIdle && worker.Hooks.IsIdle
                        ? next
                        : DateTimeOffset.MinValue;
                until = claim < until ? claim : until;
            }

            return await RevisionAsync().ConfigureAwait(false) == revision ? until : DateTimeOffset.MinValue;
        }
        catch (Exception exception) when (exception is LoomException or ObjectDisposedException)
        {
            return DateTimeOffset.MaxValue;
        }
    }

    private async ValueTask<bool> IsCutOffAsync() =>
        !(await worker.Store.GetInfoAsync().ConfigureAwait(false)).HasQuorum;

    /// <summary>No key was put behind the view's revision, and no job, claim, pause or limit has left.</summary>
    private async ValueTask<bool> HasCaughtUpAsync()
    {
        JobKeys keys = worker.Keys;
        (long revision, int jobs, int claimed, bool isPaused, bool isLimited) = worker.View.Summary;
        RangeQuery newer = new(keys.Live.All)
        {
            MinModRevision = new Revision(revision + 1),
            KeysOnly = true,
            Limit = 1,
        };
        return revision > 0
            && (await ReadAsync(newer).ConfigureAwait(false)).Pairs.Count == 0
            && await CountAsync(keys.Open.All).ConfigureAwait(false) >= jobs
            && await CountAsync(keys.Claim.All).ConfigureAwait(false) >= claimed
            && await CountAsync(keys.Control.All).ConfigureAwait(false) >= (isPaused ? 1 : 0) + (isLimited ? 1 : 0);
    }

    private async ValueTask<long> RevisionAsync() =>
        (await ReadAsync(new(KeyRange.Single(worker.Keys.Paused))).ConfigureAwait(false)).Revision.Number;

    private async ValueTask<long> CountAsync(KeyRange range) =>
        (await ReadAsync(new(range) { CountOnly = true }).ConfigureAwait(false)).Count;

    private ValueTask<RangeResult> ReadAsync(RangeQuery query) => worker.Store.RangeAsync(query, ReadConsistency.Local);
}
