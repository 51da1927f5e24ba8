using Loom.Store.Locks;

namespace Loom.Store.Jobs;

/// <summary>The lease that carries all claims of one worker. A new one replaces one that is lost.</summary>
internal sealed class WorkerLease(ILoomStore store, JobWorkerOptions options) : IAsyncDisposable
{
    private readonly SemaphoreSlim turn = new(1);
    private volatile RenewedLease? claims;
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

    private ValueTask RevokeAsync()
    {
        (RenewedLease? old, claims) = (claims, null);
        return old?.DisposeAsync() ?? default;
    }
}
