using Loom.AspNetCore.Calls.Tokens;

namespace Loom.AspNetCore.Calls;

/// <summary>The settings with which a member serves the API.</summary>
/// <param name="DataDirectory">The member's data directory, which also identifies its meters.</param>
/// <param name="ElectionTimeout">The member's election timeout.</param>
/// <param name="Limits">The limits for requests and responses.</param>
internal sealed record ApiSettings(string DataDirectory, TimeSpan ElectionTimeout, ApiLimits Limits)
{
    /// <summary>Issues and checks signed tokens (JWT). If it is null, logins get the store's own tokens.</summary>
    public SignedTokens? SignedTokens { get; init; }

    /// <summary>The API that is served beside loom.v1, or null if there is none.</summary>
    public IApiAdapter? Adapter { get; init; }

    /// <summary>Whether the metrics include a histogram of durations for each gRPC method.</summary>
    public bool ExtensiveMetrics { get; init; }
}
