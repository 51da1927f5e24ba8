using Loom;
using Loom.Extensions.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

#pragma warning disable IDE0130 // extension methods stand where their type does, so that callers find them
namespace Microsoft.AspNetCore.DataProtection;

/// <summary>Keeps the keys of ASP.NET Core's Data Protection in a store.</summary>
public static class LoomDataProtectionExtensions
{
    /// <summary>
    /// Stores the key ring in Loom, so that all servers share it and accept each other's cookies and tokens. A new key
    /// is flushed on a majority of the voters before it is used. Without a quorum, a server reads the keys that its own
    /// replica has.
    /// </summary>
    /// <remarks>The keys are not encrypted, unless you add <c>ProtectKeysWithCertificate</c>. Backups hold them
    /// too.</remarks>
    /// <param name="builder">The builder that <c>AddDataProtection</c> returns.</param>
    /// <param name="prefix">The prefix of the store's keys that hold the ring. Put nothing else under it.</param>
    /// <param name="storeName">The name given to <c>AddKeyedLoom</c>, or null for the store of <c>AddLoom</c>.</param>
    public static IDataProtectionBuilder PersistKeysToLoom(
        this IDataProtectionBuilder builder,
        string prefix = "data-protection/",
        string? storeName = null
    )
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(prefix);
        KeyRingPreload preload = KeyRingPreload.AddTo(builder.Services);
        builder
            .Services.AddOptions<KeyManagementOptions>()
            .Configure<IServiceProvider>(
                (options, provider) =>
                    options.XmlRepository = new StoreXmlRepository(
                        provider.GetRequiredKeyedService<ILoomStore>(storeName),
                        prefix,
                        preload,
                        provider.GetRequiredService<ILoggerFactory>().CreateLogger("Loom.Extensions.DataProtection")
                    )
            );
        return builder;
    }
}
