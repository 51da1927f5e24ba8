using Loom.Core.Hosting;
using Microsoft.Extensions.Hosting;

namespace Loom.Client.Hosting;

/// <summary>
/// Creates the client before other hosted services start, so that wrong options fail the start of the host. It calls a
/// server only if the host reads its configuration from the store. The container disposes of the client, after the
/// workers have stopped.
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
