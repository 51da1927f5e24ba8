using Loom.Server.Configuration;

namespace Loom.Server.Hosting;

/// <summary>Opens the store of a node with its settings.</summary>
internal static class StoreOpening
{
    public static async Task<ILoomReplica> OpenAsync(
        ServeSettings settings,
        ILoggerFactory loggers,
        CancellationToken cancellationToken
    )
    {
        settings.Store.LoggerFactory = loggers;
        LoomStore store = await LoomStore.OpenAsync(settings.Store, cancellationToken);
        if (settings.RunsDemoWorker)
        {
            _ = Demo.DemoWorker.RunAsync(store, loggers);
        }

        return store;
    }
}
