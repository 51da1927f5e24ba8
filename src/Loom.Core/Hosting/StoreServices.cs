using Microsoft.Extensions.DependencyInjection;

namespace Loom.Core.Hosting;

/// <summary>
/// Turns the name of a store into the key of its services in a host, and reserves each name for one store.
/// </summary>
internal static class StoreServices
{
    public static string KeyOf(string? name) => name ?? "";

    /// <summary>
    /// Reserves the name for one store, which is a replica or a client. Call it before the store itself is added.
    /// </summary>
    /// <exception cref="InvalidOperationException">The name has a store of the other kind.</exception>
    public static void TakeName(IServiceCollection services, string? name)
    {
        if (services.Any(service => service.ServiceType == typeof(StoreName) && KeyOf(name).Equals(service.ServiceKey)))
        {
            throw new InvalidOperationException(
                "A replica and a client cannot be the same store. Nothing was added. Remove one, or give it another name with AddKeyedLoom or AddKeyedLoomClient."
            );
        }

        services.AddKeyedSingleton<StoreName>(KeyOf(name));
    }

    /// <summary>
    /// A marker service, which shows that the host already has a store with the name under which it is registered.
    /// </summary>
    private sealed class StoreName;
}
