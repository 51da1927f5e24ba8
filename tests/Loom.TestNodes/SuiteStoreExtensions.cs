using Loom.Testing;
using Microsoft.Extensions.DependencyInjection;

namespace Loom.TestNodes;

internal static class SuiteStoreExtensions
{
    /// <summary>
    /// Returns the store itself if it is a replica, and for a client of a <see cref="SuiteStore"/> that of its server.
    /// That replica has applied all writes of the client, so a test can look there at what is stored.
    /// </summary>
    public static ILoomReplica Local(this ILoomStore store) => store as ILoomReplica ?? SuiteStore.ServerOf(store);

    /// <summary>Makes a host that has called <c>AddLoom</c> a new process on the test's store.</summary>
    public static IServiceCollection UseSuiteStore(this IServiceCollection services, SuiteStore test) =>
        services.UseSuiteStore(test.StartProcess());

    /// <summary>Makes a host that has called <c>AddLoom</c> use the store of this process.</summary>
    public static IServiceCollection UseSuiteStore(this IServiceCollection services, SuiteProcess process)
    {
        services.UseLoomTestStore(process.Simulated);
        return process.Store is LoomClient ? services.AddSingleton(process.Store) : services;
    }
}
