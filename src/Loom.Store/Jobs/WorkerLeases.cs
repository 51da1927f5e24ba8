using Loom.Store.Locks;

namespace Loom.Store.Jobs;

/// <summary>
/// The leases of one worker. One is renewed and carries all its claims. The others are never renewed: each carries the
/// records of some jobs that are done, and the store deletes those when it ends.
/// </summary>
internal sealed class WorkerLeases(ILoomStore store, JobWorkerOptions options) : IAsyncDisposable
{
    // The end of a lease deletes its keys in one step of apply, which must stay short.
    private const int RecordsPerLease = 4_000;

    private readonly SemaphoreSlim turn = new(1);
    private readonly TimeSpan window = options.KeepDone / 10;
    private volatile RenewedLease? claims;
    private volatile Keeper? keeper;
    private bool isDisposed;

    /// <summary>The lease for a new claim. One that is lost is revoked first, which frees its jobs at once.</summary>
    public async ValueTask<RenewedLease> ForClaimAsync(CancellationToken token)
    {
        if (claims is { Lives: true } living)
        {
            return living;
        }

        await turn.WaitAsync(token).ConfigureAwait(false);
        try
        {
            ObjectDisposedException.ThrowIf(isDisposed, typeof(JobWorker));
            if (claims is not { Lives: true })
            {
                await RevokeAsync().ConfigureAwait(false);
                claims = await RenewedLease
                    .GrantAsync(store, options.TimeToLive, store.Time, token)
                    .ConfigureAwait(false);
            }

            return claims;
        }
        finally
        {
            turn.Release();
        }
    }

    /// <summary>A lease that lives for <see cref="JobWorkerOptions.KeepDone"/> from now, or a tenth longer.</summary>
    public async ValueTask<long> ForDoneAsync(CancellationToken token)
    {
        if (TakeKeeper() is { } lease)
        {
            return lease;
        }

        await turn.WaitAsync(token).ConfigureAwait(false);
        try
        {
            if (TakeKeeper() is { } granted)
            {
                return granted;
            }

            long asked = store.Time.GetTimestamp();
            LeaseGrant grant = await Retries
                .RunAsync(() => store.Leases.GrantAsync(options.KeepDone + window, 0, token), token)
                .ConfigureAwait(false);
            keeper = new Keeper(grant.Id, asked);
            return grant.Id;
        }
        finally
        {
            turn.Release();
        }
    }

    /// <summary>The store does not know this lease: an operator revoked it.</summary>
    public void Forget(long lease)
    {
        if (keeper?.Id == lease)
        {
            keeper = null;
        }
    }

    public async ValueTask DisposeAsync()
    {
        await turn.WaitAsync().ConfigureAwait(false);
        try
        {
            isDisposed = true;
            await RevokeAsync().ConfigureAwait(false);
        }
        finally
        {
            turn.Release();
        }
    }

    private long? TakeKeeper() =>
        keeper is { } current && store.Time.GetElapsedTime(current.Asked) < window && current.Count() < RecordsPerLease
            ? current.Id
            : null;

    private ValueTask RevokeAsync()
    {
        (RenewedLease? old, claims) = (claims, null);
        return old?.DisposeAsync() ?? default;
    }

    private sealed class Keeper(long id, long asked)
    {
        private int records;

        public long Id => id;

        public long Asked => asked;

        public int Count() => Interlocked.Increment(ref records);
    }
}
