using Microsoft.Extensions.Configuration;

namespace Loom.Core.Hosting;

/// <summary>
/// The source of configuration from the store. Each build creates a provider, and providers that are created before the
/// store is open get the store when it opens.
/// </summary>
/// <param name="options">The options, which only this source uses.</param>
/// <param name="store">The store, or null if a host opens it later.</param>
internal sealed class StoreConfigurationSource(LoomConfigurationOptions options, ILoomStore? store = null)
    : IConfigurationSource
{
    private readonly Lock gate = new();
    private readonly List<StoreConfigurationProvider> providers = [];

    /// <inheritdoc cref="LoomConfigurationOptions.WaitForFirstLoad"/>
    public bool WaitForFirstLoad => options.WaitForFirstLoad;

    /// <inheritdoc cref="LoomConfigurationOptions.Optional"/>
    public bool IsOptional => options.Optional;

    public IConfigurationProvider Build(IConfigurationBuilder builder)
    {
        lock (gate)
        {
            StoreConfigurationProvider provider = new(options, store);
            if (store is null)
            {
                providers.Add(provider);
            }

            return provider;
        }
    }

    /// <summary>
    /// Passes the open store to the providers that were built before, and loads them. After an exception it may be
    /// called again.
    /// </summary>
    /// <exception cref="LoomException">The store serves no reads, or a value is no text.</exception>
    public async ValueTask AttachAsync(ILoomStore opened)
    {
        while (true)
        {
            StoreConfigurationProvider next;
            lock (gate)
            {
                if (providers.Count == 0)
                {
                    store = opened;
                    return;
                }

                next = providers[0];
            }

            await next.AttachAsync(opened).ConfigureAwait(false);
            lock (gate)
            {
                providers.Remove(next);
            }
        }
    }
}
