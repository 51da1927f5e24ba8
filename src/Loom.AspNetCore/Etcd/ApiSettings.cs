using Loom.AspNetCore.Etcd.Tokens;

namespace Loom.AspNetCore.Etcd;

/// <summary>What the API needs to know of its member.</summary>
/// <param name="DataDirectory">The member's; its meters are found by it.</param>
/// <param name="ElectionTimeout">The member's.</param>
/// <param name="Limits">Of requests and responses.</param>
internal sealed record ApiSettings(string DataDirectory, TimeSpan ElectionTimeout, EtcdLimits Limits)
{
    /// <summary>Null: tokens are those of the store.</summary>
    public SignedTokens? SignedTokens { get; init; }

    /// <summary>What clients are told.</summary>
    public EtcdVersion EtcdVersion { get; init; } = EtcdVersion.Default;

    /// <summary>Each gRPC method has a histogram of its times.</summary>
    public bool ExtensiveMetrics { get; init; }
}
