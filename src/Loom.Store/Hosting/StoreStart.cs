using System.Text.Json;
using Loom.Core.Hosting;

namespace Loom.Store.Hosting;

/// <summary>
/// Holds a host's store, and tracks whether it is open yet. The host constructs its services before it opens the
/// replica, so the <see cref="Store"/> object that they get must exist from the start.
/// </summary>
internal sealed class StoreStart : IStoreOpening, IAsyncDisposable
{
    private readonly TaskCompletionSource opened = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public StoreStart(Func<JsonSerializerOptions?> json)
    {
        Store = new() { JsonOfHost = new(json) };
        Probe = new ReadinessProbe(Store);
    }

    public ReadinessProbe Probe { get; }

    public Task Opened => opened.Task;

    /// <summary>
    /// The store that is injected into services. A call before it is open fails with an error that says so.
    /// </summary>
    public LoomStore Store { get; }

    /// <summary>The status of the store, or null while the store is not open.</summary>
    public LoomStatus? Status => Store.IsOpen ? Store.Status : null;

    public void SetOpened() => opened.TrySetResult();

    /// <summary>Closes the store. This also covers a host whose start fails after the replica was opened.</summary>
    public ValueTask DisposeAsync() => Store.DisposeAsync();
}
