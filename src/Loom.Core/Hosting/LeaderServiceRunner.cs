using System.Diagnostics.CodeAnalysis;
using Loom.Core.Diagnostics;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Loom.Core.Hosting;

/// <summary>
/// Runs an <c>ILeaderService</c> in a host, and makes a new instance of it each time that this process is elected. It
/// never ends before the host does.
/// </summary>
internal sealed class LeaderServiceRunner<
    [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] T
>(ILoomStore store, IServiceProvider services, string name, LeaderServiceOptions options, ILoggerFactory? logs)
    : BackgroundService
    where T : class, ILeaderService
{
    private readonly ILogger? log = logs?.CreateLogger("Loom.Store.LeaderService");

    /// <inheritdoc cref="IStoreOpening.Opened"/>
    public Task Opened { get; init; } = Task.CompletedTask;

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        await Opened.WaitAsync(stoppingToken).ConfigureAwait(false);
        await new LeaderLoop(store, name, options, logs, ServeAsync).RunAsync(stoppingToken).ConfigureAwait(false);
    }

    private async Task ServeAsync(LockHandle lead, CancellationToken ending)
    {
        AsyncServiceScope scope = services.CreateAsyncScope();
        await using (scope.ConfigureAwait(false))
        {
            T service = ActivatorUtilities.CreateInstance<T>(scope.ServiceProvider);
            try
            {
                await service.RunAsync(lead, ending).ConfigureAwait(false);
            }
            finally
            {
                await DisposeAsync(service).ConfigureAwait(false);
            }
        }
    }

    private async ValueTask DisposeAsync(T service)
    {
        try
        {
            if (service is IAsyncDisposable asynchronous)
            {
                await asynchronous.DisposeAsync().ConfigureAwait(false);
            }
            else
            {
                (service as IDisposable)?.Dispose();
            }
        }
        // An error here must not hide why the term has ended.
        catch (Exception exception)
        {
            log?.LogError(
                StoreEvents.ServiceDisposeFailed,
                exception,
                "Disposing of the service of {Name} failed.",
                name
            );
        }
    }
}
