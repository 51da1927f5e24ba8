using System.Text.Json;
using Loom.Core.Hosting;
using Loom.Store.Access;

namespace Loom.Store.Hosting;

/// <summary>
/// Holds a host's store, and tracks whether it is open yet. The host constructs its services before it opens the
/// replica, so the <see cref="Store"/> object that they get must exist from the start.
/// </summary>
internal sealed class StoreStart : IStoreOpening, IAsyncDisposable
{
    private readonly Lock gate = new();
    private readonly TaskCompletionSource opened = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private List<Func<CancellationToken, Task>>? deferred = [];

    public StoreStart(Func<JsonSerializerOptions?> json)
    {
        Store = new(Replica) { JsonOfHost = new(json) };
        Probe = new ReadinessProbe(Store);
    }

    public ReadinessProbe Probe { get; }

    public Task Opened => opened.Task;

    public AwaitedReplica Replica { get; } = new();

    /// <summary>The store that is injected into services.</summary>
    public LoomStore Store { get; }

    /// <summary>The status of the store, or null while the store is not open.</summary>
    public LoomStatus? Status => Store.IsOpen ? Store.Status : null;

    // An observer whose store has ended knows that the new cluster has all of its writes.
    public bool MayHoldLastCopy =>
        Status?.Raft is { IsObserver: true, AppliedIndex: > 0, Source.IsNone: true, Failure: null }
        && !Replica.History.HasEnded;

    public bool TryDefer(Func<CancellationToken, Task> check)
    {
        lock (gate)
        {
            deferred?.Add(check);
            return deferred is not null;
        }
    }

    /// <summary>Runs the checks that were deferred. Call it once, when the store is open.</summary>
    public Task RunChecksAsync(CancellationToken cancellationToken)
    {
        List<Func<CancellationToken, Task>> checks;
        lock (gate)
        {
            checks = deferred!;
            deferred = null;
        }

        return Task.WhenAll(checks.Select(check => check(cancellationToken)));
    }

    public void SetOpened() => opened.TrySetResult();

    /// <summary>Closes the store. This also covers a host whose start fails after the replica was opened.</summary>
    public ValueTask DisposeAsync() => Store.DisposeAsync();
}
