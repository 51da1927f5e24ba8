using DotNext.Threading;
using Loom.Store.Locks;

namespace Loom.Store.Jobs;

/// <summary>The lease that carries all claims of one worker. A new one replaces one that is lost.</summary>
internal sealed class WorkerLease(ILoomStore store, JobWorkerOptions options) : IAsyncDisposable
{
    private readonly AsyncLock turn = AsyncLock.Exclusive();
    private volatile RenewedLease? claims;
    private bool isDisposed;

    /// <summary>The lease for a new claim. One that is lost is revoked first, which frees its jobs at once.</summary>
    public async ValueTask<RenewedLease> ForClaimAsync(CancellationToken token)
    {
        if (claims is { Lives: true } living)
        {
            return living;
        }

        using AsyncLock.Scope held = await turn.AcquireAsync(token).ConfigureAwait(false);
        ObjectDisposedException.ThrowIf(isDisposed, typeof(JobWorker));
        if (claims is not { Lives: true })
        {
            await RevokeAsync().ConfigureAwait(false);
            claims = await RenewedLease.GrantAsync(store, options.TimeToLive, store.Time, token).ConfigureAwait(false);
        }

        return claims;
    }

    public async ValueTask DisposeAsync()
    {
        using AsyncLock.Scope held = await turn.AcquireAsync(CancellationToken.None).ConfigureAwait(false);
        isDisposed = true;
        await RevokeAsync().ConfigureAwait(false);
    }

    private ValueTask RevokeAsync()
    {
        (RenewedLease? old, claims) = (claims, null);
        return old?.DisposeAsync() ?? default;
    }
}
