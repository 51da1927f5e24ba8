namespace Loom.Store.Model;

/// <summary>What a client and its server agree on about the session of the client (P6, a write applies once).</summary>
internal static class SessionLimits
{
    /// <summary>The length of the secret that only the owner of a session knows.</summary>
    public const int SecretBytes = 16;

    /// <summary>The outcomes that a session keeps. No write may be numbered so far above the oldest open one.</summary>
    public const int Window = 1024;
}
