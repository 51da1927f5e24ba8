using System.Text.Json;

namespace Loom.Store.Hosting;

/// <summary>
/// How far a host has come with its store. The host makes its services before it opens the replica, so the store that
/// they get is there from the first moment.
/// </summary>
internal sealed class StoreStart : IStoreOpening, IAsyncDisposable
{
    private readonly TaskCompletionSource opened = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public StoreStart(Func<JsonSerializerOptions?> json)
    {
        Store = new() { JsonOfHost = new(json) };
        Freshness = new ReplicaFreshness(Store);
    }

    public ReplicaFreshness Freshness { get; }

    public Task Opened => opened.Task;

    /// <summary>The store that services get by injection. It says so when it is called too early.</summary>
    public LoomStore Store { get; }

    /// <summary>Status, or null while the store is not open.</summary>
    public LoomStatus? Status => Store.IsOpen ? Store.Status : null;

    public void SetOpened() => opened.TrySetResult();

    /// <summary>Also for a host whose start fails after the replica was opened.</summary>
    public ValueTask DisposeAsync() => Store.DisposeAsync();
}
