using Loom.Store.Records;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Loom.Store.Hosting;

/// <summary>Runs an <see cref="IndexDeployment"/> for each map that a host has declared on one store. It never stops the host.</summary>
internal sealed class DeclaredMaps(ILoomStore store, IReadOnlyList<MapIndexes> maps, Task opened, ILoggerFactory? logs)
    : BackgroundService
{
    private readonly ILogger? log = logs?.CreateLogger("Loom.Store.Indexes");

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        try
        {
            await opened.WaitAsync(stoppingToken).ConfigureAwait(false);
            await Task.WhenAll(maps.Select(map => new IndexDeployment(store, map, log).RunAsync(stoppingToken)))
                .ConfigureAwait(false);
        }
        catch (Exception) when (stoppingToken.IsCancellationRequested)
        {
            // The host stops.
        }
    }
}
