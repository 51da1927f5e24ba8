namespace Loom.Core.Model;

/// <summary>
/// The limits on which a client and its server agree for the client's session, which makes a retried write apply only
/// once (rule P6).
/// </summary>
internal static class SessionLimits
{
    /// <summary>
    /// The length in bytes of the secret by which a client proves that it owns its session, in which the server
    /// remembers the outcomes of its writes.
    /// </summary>
    public const int SecretBytes = 16;

    /// <summary>
    /// How many outcomes of a client's writes the server remembers, so that a retried write applies only once. No write
    /// may have a number that far above the client's oldest write that is still open.
    /// </summary>
    public const int Window = 1024;
}
