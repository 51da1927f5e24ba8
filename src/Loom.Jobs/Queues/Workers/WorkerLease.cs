using System.Reflection;
using System.Text.Json;
using DotNext.Threading;
using Loom.Core.Locks;
using Loom.Core.Runtime;

namespace Loom.Jobs;

/// <summary>
/// Keeps the key by which other workers know that this one is alive, and the lease that this key is attached to.
/// </summary>
/// <remarks>
/// <para>Claims have no lease of their own. They name their worker, and when its key disappears, any other worker takes
/// its jobs over. So one renewal keeps all claims of a worker.</para>
/// <para>If the lease is lost, the key is put under a new lease before the old one is revoked. So an outage of the
/// quorum does not look like the death of the worker, and does not count against its jobs (rule J4).</para>
/// <para>While the worker holds jobs, <see cref="WorkerHeartbeat"/> lets the leader notice its death before the TTL has
/// passed.</para>
/// </remarks>
internal sealed class WorkerLease(ILoomStore store, JobKeys keys, JobWorkerOptions options, Func<bool> isBusy)
    : IAsyncDisposable
{
    /// <summary>A shorter lease would not last through a change of leader while its worker is idle.</summary>
    private static readonly TimeSpan MinTimeToLive = TimeSpan.FromSeconds(4);

    private readonly AsyncLock turn = AsyncLock.Exclusive();
    private readonly AsyncStateTracker lost = new();
    private volatile Registration? current;
    private bool isDisposed;

    public long WorkerId { get; } = Random.Shared.NextInt64(1, long.MaxValue);

    /// <summary>Heartbeats count real time, so a worker on a test's clock sends none.</summary>
    private bool SendsHeartbeats => store.Time is StoreTime;

    /// <summary>
    /// Returns the lease for a new claim. If the worker has no live lease, it first gets one, and puts its key under
    /// it.
    /// </summary>
    public async ValueTask<Registration> ForClaimAsync(CancellationToken token)
    {
        if (current is { Lease.Lives: true } living)
        {
            return living;
        }

        using AsyncLock.Scope held = await turn.AcquireAsync(token).ConfigureAwait(false);
        ObjectDisposedException.ThrowIf(isDisposed, typeof(JobWorker));
        if (current is not { Lease.Lives: true })
        {
            await ReplaceAsync(await RegisterAsync(token).ConfigureAwait(false)).ConfigureAwait(false);
        }

        return current!;
    }

    /// <summary>
    /// Replaces the lease whenever it is lost, until the worker stops. Under a test's clock, a worker gets a lease only
    /// for a claim, so that idle days pass quickly and without renewals.
    /// </summary>
    public async Task KeepAsync(CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            AsyncStateTracker.Token seen = lost.CurrentState;
            try
            {
                if (current is not null || store.Time is not IBrakedClock)
                {
                    await ForClaimAsync(stop).ConfigureAwait(false);
                }

                await lost.WaitNextAsync(seen, stop).ConfigureAwait(false);
            }
            // We only retry here. The next claim meets the same error, and reports it.
            catch (Exception exception)
            {
                store.DroppedErrors.Note(exception, "register a worker");
                bool isTransient = exception is LoomException { MayRetryIfIdempotent: true };
                await Task.Delay(isTransient ? IdempotentRetry.Pause : IdempotentRetry.AfterRefusal, stop)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }

    /// <summary>Revokes the lease, which deletes the worker's key. The next claim gets a new lease.</summary>
    public async ValueTask ReleaseAsync()
    {
        using AsyncLock.Scope held = await turn.AcquireAsync(CancellationToken.None).ConfigureAwait(false);
        await ReplaceAsync(null).ConfigureAwait(false);
    }

    public ValueTask DisposeAsync()
    {
        isDisposed = true;
        return ReleaseAsync();
    }

    private ValueTask ReplaceAsync(Registration? next)
    {
        Registration? old = current;
        current = next;
        _ = next?.Lease.Lost.UnsafeRegister(static tracker => ((AsyncStateTracker)tracker!).TryAdvance(), lost);
        return old?.Lease.DisposeAsync() ?? default;
    }

    private async ValueTask<Registration> RegisterAsync(CancellationToken token)
    {
        RenewedLease lease = await GrantAsync(token).ConfigureAwait(false);
        try
        {
            // Ask only after the grant, because a member that has no state yet knows neither its epoch nor its name.
            StoreInfo info = await store.GetInfoAsync(token).ConfigureAwait(false);
            string process = $"{Environment.MachineName}:{Environment.ProcessId}";
            JobWorkerInfo self = new()
            {
                Name = options.Name ?? (info.MemberName is { } name ? $"{name}@{info.Datacenter}" : process),
                Process = process,
                Datacenter = info.Datacenter,
                Version = Assembly
                    .GetEntryAssembly()
                    ?.GetCustomAttribute<AssemblyInformationalVersionAttribute>()
                    ?.InformationalVersion,
                Kinds = options.Kinds?.Order(StringComparer.Ordinal).ToArray(),
                Schedules = options.Schedules is []
                    ? null
                    : [.. options.Schedules.Select(one => HostSchedule.MarkOf(one.Schedule))],
            };
            byte[] value = JsonSerializer.SerializeToUtf8Bytes(self, JobJson.Default.JobWorkerInfo);
            await store
                .PutAsync(new PutOperation(keys.WorkerKey(WorkerId), value) { Lease = new LeaseId(lease.Id) }, token)
                .ConfigureAwait(false);
            WorkerHeartbeat? heartbeat = SendsHeartbeats ? new(store, lease, options.SilenceTimeout, isBusy) : null;
            return new Registration(lease, self.Name, info.Epoch, heartbeat);
        }
        catch
        {
            await lease.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    private ValueTask<RenewedLease> GrantAsync(CancellationToken token)
    {
        TimeSpan timeout = options.SilenceTimeout;
        if (!SendsHeartbeats)
        {
            // The lease stands in for the heartbeats: it is renewed as often, and ends when the leader would end it.
            TimeSpan life = TimeSpan.FromSeconds(Math.Ceiling(timeout.TotalSeconds * 11 / 10));
            return RenewedLease.GrantAsync(store, life, store.Time, token, HeartbeatPlan.BeatsPerTimeout);
        }

        // Just before a renewal, its holder trusts a lease for only 57 % of the TTL. That must outlast the timeout.
        TimeSpan timeToLive = 2 * timeout > MinTimeToLive ? 2 * timeout : MinTimeToLive;
        return RenewedLease.GrantAsync(store, timeToLive, store.Time, token);
    }

    /// <summary>
    /// One lease of the worker, with the worker's name and the cluster's epoch at the time of its grant.
    /// </summary>
    public sealed record Registration(RenewedLease Lease, string Name, long Epoch, WorkerHeartbeat? Heartbeat);
}
