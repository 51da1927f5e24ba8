using Loom.Core.Model;
using Loom.Core.Runtime;

namespace Loom.Core.Locks;

/// <summary>A lease that renews itself, and signals when it is lost.</summary>
/// <remarks>
/// <para>A holder that is cut off cannot be told that its lease has ended. So the lease counts as lost when the store
/// says so, and also when no renewal was confirmed for so long that it may have ended.</para>
/// <para>The holder always gives up before the cluster does (rule F2). It counts by its own monotonic clock, from when
/// it <em>sent</em> the last confirmed renewal. The cluster counts from when that renewal entered the log, which was
/// later (rule T5). The holder also counts only nine tenths of the time to live, to allow for clocks that run at
/// different speeds and for timers that are late. A lease that was reported as lost is not renewed again.</para>
/// </remarks>
internal sealed class RenewedLease : IAsyncDisposable
{
    public const int DefaultRenewalsPerLife = 3;

    private const int MaxRevokes = 3;
    private const double Trusted = 0.9;

    // A timer holds at most 49 days. A holder that could not renew for 30 days gives up, whatever the lease's time to
    // live.
    private static readonly TimeSpan LongestTrust = TimeSpan.FromDays(30);

    // How long a revocation may take. A change of leader takes less, and a holder that is cut off must not hold up its
    // host.
    private static readonly TimeSpan GivingBack = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan RevokePause = TimeSpan.FromMilliseconds(50);

    private readonly ILoomStore store;
    private readonly TimeProvider time;
    private readonly IClockBrake? brake;
    private readonly Lock gate = new();
    private readonly CancellationTokenSource lost;
    private readonly CancellationTokenSource stop = new();
    private readonly TimeSpan interval;
    private Task renewing = Task.CompletedTask;
    private CancellationTokenRegistration storeEnd;
    private long trustedFrom;
    private TimeSpan trustedFor;
    private string? reason;
    private LoomException? lastError;

    private RenewedLease(ILoomStore store, long id, TimeSpan timeToLive, TimeProvider time, int renewalsPerLife)
    {
        this.store = store;
        this.time = BootTime.For(time);
        brake = (time as IBrakedClock)?.Brake();
        Id = id;
        interval = Shorter(timeToLive, LongestTrust) / renewalsPerLife;
        lost = new CancellationTokenSource(Timeout.InfiniteTimeSpan, this.time);
        Lost = lost.Token;
    }

    public long Id { get; }

    /// <summary>A token that is cancelled when the lease is lost or given up.</summary>
    public CancellationToken Lost { get; }

    /// <summary>The timestamp at which the last confirmed renewal was sent, by this lease's clock.</summary>
    public long TrustedFrom
    {
        get
        {
            lock (gate)
            {
                return trustedFrom;
            }
        }
    }

    /// <summary>
    /// The share of the lease's time to live that has passed since its last confirmed renewal was sent
    /// (<see cref="TrustedFrom"/>).
    /// </summary>
    public double Used
    {
        get
        {
            lock (gate)
            {
                return time.GetElapsedTime(trustedFrom) / trustedFor * Trusted;
            }
        }
    }

    /// <summary>Whether the cluster has confirmed that the lease has ended.</summary>
    public bool IsRevoked { get; private set; }

    /// <summary>
    /// Whether the holder may still rely on the lease. This reads the clock too, so a process that was paused knows of
    /// the loss before its timers fire.
    /// </summary>
    public bool Lives
    {
        get
        {
            lock (gate)
            {
                return !Lost.IsCancellationRequested
                    && !store.History.HasEnded
                    && time.GetElapsedTime(trustedFrom) < trustedFor;
            }
        }
    }

    /// <summary>Why the lease was lost, or null if it is not lost or was given up.</summary>
    public string? Reason
    {
        get
        {
            lock (gate)
            {
                return reason ?? (Lost.IsCancellationRequested ? Silence() : null);
            }
        }
    }

    /// <summary>
    /// Grants a lease and starts to renew it. After an error or a cancellation, no lease is left behind.
    /// </summary>
    public static async ValueTask<RenewedLease> GrantAsync(
        ILoomStore store,
        TimeSpan timeToLive,
        TimeProvider time,
        CancellationToken cancellationToken,
        int renewalsPerLife = DefaultRenewalsPerLife
    )
    {
        // The id is chosen here, so that a grant whose response was lost can still be revoked. If a retry finds the id
        // taken, that is the same grant.
        long id = LeaseIds.Draw();
        RenewedLease lease = new(store, id, timeToLive, time, renewalsPerLife);
        try
        {
            long sent = lease.time.GetTimestamp();
            TimeSpan granted = await Retries
                .RunAsync(() => lease.GrantAsync(timeToLive, cancellationToken), cancellationToken)
                .ConfigureAwait(false);
            lease.Confirm(sent, granted);
            lease.storeEnd = store.History.Ended.Register(() => lease.Lose(store.History.Reason!));
            lease.renewing = lease.RenewAsync(lease.stop.Token);
            return lease;
        }
        catch
        {
            await lease.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>
    /// Reports the lease as lost, for the reason <paramref name="why"/>. It does nothing if the lease is lost or given
    /// up already.
    /// </summary>
    public async ValueTask LoseAsync(string why)
    {
        if (TrySetReason(why))
        {
            await lost.CancelAsync().ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Reports the lease as lost, and runs the callbacks of <see cref="Lost"/> on the calling thread. So they do not
    /// wait for a thread pool that is starved.
    /// </summary>
    public void Lose(string why)
    {
        if (TrySetReason(why))
        {
            lost.Cancel();
        }
    }

    /// <summary>
    /// Revokes the lease, which deletes its keys. If the cluster cannot be reached, retries go on in the background
    /// until it responds or the store closes. Never throws.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        _ = storeEnd.Unregister();
        await lost.CancelAsync().ConfigureAwait(false);
        await stop.CancelAsync().ConfigureAwait(false);
        brake?.Dispose();
        await renewing.ConfigureAwait(false);

        // The source of Lost is not disposed of. It is cancelled, so it holds nothing, and a late report of the loss
        // must still be able to use it.
        stop.Dispose();

        // A lease that was never confirmed carries no key. So an outage leaves at most one loop for each lease that was
        // held.
        if (!await TryRevokeAsync().ConfigureAwait(false) && trustedFor > TimeSpan.Zero)
        {
            _ = RevokeLaterAsync();
        }
    }

    /// <summary>
    /// Retries the revocation with backoff. Waiting for the expiry is not enough, because a lease does not age
    /// without a leader. Waiters would wait for the rest of its time.
    /// </summary>
    private async Task RevokeLaterAsync()
    {
        int tries = 0;
        do
        {
            await Task.Delay(Retries.Doubled(RevokePause, ++tries)).ConfigureAwait(false);
        } while (!await TryRevokeAsync().ConfigureAwait(false));
    }

    /// <summary>Tries to revoke the lease, for 3 seconds at most.</summary>
    /// <returns>False if the cluster could not be reached, and a later try may succeed.</returns>
    private async ValueTask<bool> TryRevokeAsync()
    {
        using CancellationTokenSource limit = new(GivingBack);
        for (int tries = 0; tries < MaxRevokes; tries++)
        {
            try
            {
                await store.Leases.RevokeAsync(new LeaseId(Id), limit.Token).ConfigureAwait(false);
                return IsRevoked = true;
            }
            catch (LoomException exception)
                when (exception.Outcome == WriteOutcome.Unknown
                    || exception.Code is LoomErrorCode.LeaderChanged or LoomErrorCode.Overloaded
                ) { }
            catch (LoomException exception)
            {
                store.DroppedErrors.Note(exception, "revoke a lease");
                IsRevoked = exception.Code == LoomErrorCode.LeaseNotFound;
                return !exception.MayRetryIfIdempotent;
            }
            catch (Exception exception) when (exception is OperationCanceledException or ObjectDisposedException)
            {
                return exception is ObjectDisposedException;
            }
        }

        return false;
    }

    private async ValueTask<TimeSpan> GrantAsync(TimeSpan timeToLive, CancellationToken cancellationToken)
    {
        brake?.StopAfter(TimeSpan.Zero);
        try
        {
            return (
                await store
                    .Leases.GrantAsync(timeToLive, new LeaseId(Id), LeaseTraits.Reserved, cancellationToken)
                    .ConfigureAwait(false)
            ).TimeToLive;
        }
        catch (LoomException exception) when (exception.Code == LoomErrorCode.LeaseExists)
        {
            // Granted by an earlier try: no other caller draws this id.
            return timeToLive;
        }
        catch (LoomException) when (brake is not null)
        {
            // A member without a quorum must not hold up the test's clock between its tries.
            brake.StopAfter(Timeout.InfiniteTimeSpan);
            throw;
        }
    }

    private async Task RenewAsync(CancellationToken stopped)
    {
        try
        {
            TimeSpan pause = UntilRenewal();
            while (true)
            {
                Task pausing = Task.Delay(pause, time, stopped);
                brake?.StopAfter(pause);
                await pausing.ConfigureAwait(false);

                // A lease that was reported as lost must not be kept alive, because others are waiting for its end
                // (rule F2).
                Lost.ThrowIfCancellationRequested();
                pause = await TryRenewAsync(stopped).ConfigureAwait(false) ? UntilRenewal() : interval / 4;
            }
        }
        catch (OperationCanceledException) { }
        finally
        {
            brake?.Dispose();
        }
    }

    /// <summary>
    /// Returns the time until the next renewal. It counts from when the last confirmed one was sent, so a slow response
    /// shortens the pause.
    /// </summary>
    private TimeSpan UntilRenewal() => interval - Shorter(time.GetElapsedTime(TrustedFrom), interval);

    /// <summary>
    /// Renews the lease once. It does not wait for a request that hangs, because the next one may reach another leader,
    /// and is sent later, so it confirms the lease for longer. A late confirmation still counts.
    /// </summary>
    /// <returns>False if the renewal was not confirmed, and should be retried soon.</returns>
    private async ValueTask<bool> TryRenewAsync(CancellationToken stopped)
    {
        try
        {
            if (await KeepAliveAsync(stopped).WaitAsync(interval, time, stopped).ConfigureAwait(false))
            {
                return true;
            }

            await LoseAsync("its lease has ended").ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            return false;
        }
        catch (Exception exception) when (exception is ObjectDisposedException or LoomException { HasStoreEnded: true })
        {
            await LoseAsync("this member does not run any more: " + exception.Message).ConfigureAwait(false);
        }
        catch (LoomException exception)
        {
            lock (gate)
            {
                lastError = exception;
            }

            return false;
        }

        stopped.ThrowIfCancellationRequested();
        throw new OperationCanceledException("lost");
    }

    /// <summary>Sends one renewal, and notes its confirmation.</summary>
    /// <returns>False if the lease has ended.</returns>
    private async Task<bool> KeepAliveAsync(CancellationToken stopped)
    {
        long sent = time.GetTimestamp();
        LeaseRenewal renewal = await store.Leases.KeepAliveAsync(new LeaseId(Id), stopped).ConfigureAwait(false);
        if (renewal.Exists)
        {
            Confirm(sent, renewal.TimeToLive);
        }

        return renewal.Exists;
    }

    private void Confirm(long sent, TimeSpan timeToLive)
    {
        lock (gate)
        {
            if (Lost.IsCancellationRequested || (trustedFor > TimeSpan.Zero && sent < trustedFrom))
            {
                return;
            }

            trustedFrom = sent;
            trustedFor = Shorter(timeToLive * Trusted, LongestTrust);
            lastError = null;
            TimeSpan left = trustedFor - time.GetElapsedTime(sent);

            // The confirmation of a renewal that was under way for too long comes too late.
            lost.CancelAfter(left > TimeSpan.Zero ? left : TimeSpan.Zero);
        }
    }

    private bool TrySetReason(string why)
    {
        lock (gate)
        {
            if (Lost.IsCancellationRequested)
            {
                return false;
            }

            reason = why;
            return true;
        }
    }

    private static TimeSpan Shorter(TimeSpan one, TimeSpan other) => one < other ? one : other;

    private string? Silence() =>
        stop.IsCancellationRequested
            ? null
            : "no renewal of its lease was confirmed in time" + (lastError is { } error ? ": " + error.Message : "");
}
