namespace Loom.Store.Model;

/// <summary>
/// The limits on which a client and its server agree for the client's session, which makes a retried write apply only
/// once (rule P6).
/// </summary>
internal static class SessionLimits
{
    /// <summary>The length of the secret that only the owner of a session knows.</summary>
    public const int SecretBytes = 16;

    /// <summary>
    /// How many outcomes of writes a session keeps. No write may have a number that far above the oldest write that is
    /// still open.
    /// </summary>
    public const int Window = 1024;
}
