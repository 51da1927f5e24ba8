using Microsoft.Extensions.Configuration;

namespace Loom.Store.Hosting;

/// <summary>
/// The source behind configuration from the store. Each build makes a provider; those that are made before the store is
/// open get it when it is.
/// </summary>
/// <param name="options">Made for this source alone.</param>
/// <param name="store">Null: a host opens it later.</param>
internal sealed class StoreConfigurationSource(LoomConfigurationOptions options, ILoomStore? store = null)
    : IConfigurationSource
{
    private readonly Lock gate = new();
    private readonly List<StoreConfigurationProvider> providers = [];

    /// <inheritdoc cref="LoomConfigurationOptions.WaitForFirstLoad"/>
    public bool WaitForFirstLoad => options.WaitForFirstLoad;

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
    /// The store is open: providers that were built before are filled now. After an exception it may be called again.
    /// </summary>
    /// <exception cref="LoomException">It serves nothing, or a value is no text.</exception>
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
