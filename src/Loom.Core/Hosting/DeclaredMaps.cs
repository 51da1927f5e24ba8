using Loom.Core.Diagnostics;
using Loom.Core.Records;
using Loom.Core.Shapes;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Loom.Core.Hosting;

/// <summary>
/// Checks the classes and the new indexes of the maps that a host has declared on one store, and then runs an
/// <see cref="IndexDeployment"/> for each.
/// </summary>
/// <remarks>
/// A class that does not fit, or an index that could never serve, fails the host's start, so that a rolling deployment halts at its
/// first server. But a host must also start without a quorum, which it may be needed for. So the start waits only briefly, and a
/// later refusal stops the host. If the store opens after the start, the brief wait comes before the host is ready.
/// </remarks>
internal sealed class DeclaredMaps(
    ILoomStore store,
    IReadOnlyList<MapIndexes> maps,
    IStoreOpening? opening,
    ILoggerFactory? logs
) : BackgroundService
{
    private static readonly TimeSpan MaxStartDelay = TimeSpan.FromSeconds(2);

    private readonly ILogger? log = logs?.CreateLogger("Loom.Store.Indexes");
    private bool isChecked;

    public override async Task StartAsync(CancellationToken cancellationToken)
    {
        // Reflection on the classes may be slow, so it runs before the wait for the cluster starts to count.
        foreach (MapIndexes map in maps)
        {
            map.Shape.Prepare();
        }

        if (opening?.TryDefer(CheckBrieflyAsync) != true)
        {
            await CheckBrieflyAsync(cancellationToken).ConfigureAwait(false);
        }

        await base.StartAsync(cancellationToken).ConfigureAwait(false);
    }

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        try
        {
            await (opening?.Opened ?? Task.CompletedTask).WaitAsync(stoppingToken).ConfigureAwait(false);
            await CheckAsync(stoppingToken).ConfigureAwait(false);
            await Task.WhenAll(maps.Select(map => DeploymentOf(map).RunAsync(stoppingToken))).ConfigureAwait(false);
        }
        catch (Exception) when (stoppingToken.IsCancellationRequested)
        {
            // The host stops.
        }
    }

    private IndexDeployment DeploymentOf(MapIndexes map) =>
        new(store, map, log) { Modules = [.. maps.Where(other => other.Name == map.Name)] };

    private async Task CheckBrieflyAsync(CancellationToken cancellationToken)
    {
        using CancellationTokenSource brief = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        brief.CancelAfter(MaxStartDelay);
        try
        {
            await CheckAsync(brief.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            // The check goes on in the background.
        }
    }

    private async Task CheckAsync(CancellationToken ct)
    {
        if (!isChecked)
        {
            await Task.WhenAll(maps.Select(map => CheckShapeAsync(map, ct))).ConfigureAwait(false);
            await IndexAdmission.RequireAsync(store, maps, ct).ConfigureAwait(false);
            isChecked = true;
        }
    }

    private async Task CheckShapeAsync(MapIndexes map, CancellationToken ct)
    {
        try
        {
            if (await map.Shape.CheckStartAsync(store, ct).ConfigureAwait(false) is { } refusal)
            {
                log?.LogWarning(
                    StoreEvents.MapIsReadOnly,
                    "This application can read the map {Map}, but each put will fail: {Message}",
                    map.Name,
                    refusal.Message
                );
            }
        }
        catch (Exception error)
            when (error is ObjectDisposedException or LoomException && !ShapeErrors.BlamesClass(error))
        {
            // Each release would get this error, as with a wrong password or an unreadable shape. If it stopped all hosts,
            // no quorum might be left for the repair. The map's own calls check again, and fail.
        }
    }
}
