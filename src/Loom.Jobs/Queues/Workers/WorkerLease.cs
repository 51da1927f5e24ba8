using System.Reflection;
using System.Text.Json;
using DotNext.Threading;
using Loom.Store.Locks;

namespace Loom.Jobs;

/// <summary>
/// The key by which others know that a worker lives, and its lease. A new lease takes the key over before the lost one
/// is revoked. So an outage of the quorum does not look like the worker's death (J4).
/// </summary>
internal sealed class WorkerLease(ILoomStore store, JobKeys keys, JobWorkerOptions options) : IAsyncDisposable
{
    private readonly AsyncLock turn = AsyncLock.Exclusive();
    private readonly AsyncStateTracker lost = new();
    private volatile Registration? current;
    private bool isDisposed;

    public long WorkerId { get; } = Random.Shared.NextInt64(1, long.MaxValue);

    /// <summary>The lease for a new claim.</summary>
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

    /// <summary>Replaces each lease that is lost. Under a test's clock a worker has one only for work, so days pass quickly.</summary>
    public async Task KeepAsync(CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            AsyncStateTracker.Token seen = lost.CurrentState;
            try
            {
                _ =
                    current is null && store.Time is IBrakedClock
                        ? null
                        : await ForClaimAsync(stop).ConfigureAwait(false);
                await lost.WaitNextAsync(seen, stop).ConfigureAwait(false);
            }
            // The next claim meets the same fault, and reports it.
            catch (Exception exception)
            {
                bool passes = exception is LoomException { MayRetryIfIdempotent: true };
                await Task.Delay(passes ? IdempotentRetry.Pause : IdempotentRetry.AfterRefusal, stop)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }

    /// <summary>Gives the lease back until the next claim.</summary>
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
        (Registration? old, current) = (current, next);
        _ = next?.Lease.Lost.UnsafeRegister(static tracker => ((AsyncStateTracker)tracker!).TryAdvance(), lost);
        return old?.Lease.DisposeAsync() ?? default;
    }

    private async ValueTask<Registration> RegisterAsync(CancellationToken token)
    {
        RenewedLease lease = await RenewedLease
            .GrantAsync(store, options.LeaseTimeToLive, store.Time, token)
            .ConfigureAwait(false);
        try
        {
            // After the grant: a member without a state knows neither its epoch nor its name.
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
            };
            byte[] value = JsonSerializer.SerializeToUtf8Bytes(self, JobJson.Default.JobWorkerInfo);
            await store
                .PutAsync(new PutOperation(keys.WorkerKey(WorkerId), value) { Lease = new LeaseId(lease.Id) }, token)
                .ConfigureAwait(false);
            return new Registration(lease, self.Name, info.Epoch);
        }
        catch
        {
            await lease.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    public sealed record Registration(RenewedLease Lease, string Name, long Epoch);
}
