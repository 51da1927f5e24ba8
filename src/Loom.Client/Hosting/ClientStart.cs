using Loom.Store.Hosting;
using Microsoft.Extensions.Hosting;

namespace Loom.Client.Hosting;

/// <summary>
/// Makes the client before other services start, so that wrong options end the start. It calls a server only to read
/// the host's configuration. The container closes the client, after the workers have stopped.
/// </summary>
internal sealed class ClientStart(ILoomStore store, IEnumerable<StoreConfigurationSource> configurations)
    : IHostedLifecycleService
{
    public async Task StartingAsync(CancellationToken cancellationToken)
    {
        foreach (StoreConfigurationSource source in configurations)
        {
            await source.AttachAsync(store).ConfigureAwait(false);
        }
    }

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;
}
