using Loom.Server.Configuration;

namespace Loom.Server.Hosting;

/// <summary>
/// Detects a client port that serves any caller without authentication, so that the node can warn once at its start. A
/// loopback address needs no warning.
/// </summary>
internal static class OpenClientPort
{
    /// <summary>
    /// Returns the warning about an open port, or null if the port is protected or the store cannot tell now. The node
    /// must be ready, because this asks the store whether authentication is enabled.
    /// </summary>
    public static async Task<string?> FindAsync(
        ILoomReplica store,
        ServeSettings settings,
        CancellationToken cancellationToken
    )
    {
        try
        {
            return Warning(settings.ListenClientUrls, settings.ClientTls, await store.HasUsersAsync(cancellationToken));
        }
        catch (LoomException error)
        {
            // The leader was lost just now. A warning is not worth a retry.
            store.DroppedErrors.Note(error, "check whether users are enabled");
            return null;
        }
    }

    /// <summary>
    /// Returns the warning about an open port, or null if callers need a user or a certificate, or only this machine
    /// can reach the port.
    /// </summary>
    /// <param name="urls">The validated URLs at which clients are served.</param>
    /// <param name="tls">The TLS options of the https URLs.</param>
    /// <param name="hasUsers">Whether authentication is enabled.</param>
    public static string? Warning(IReadOnlyList<string> urls, TlsOptions? tls, bool hasUsers)
    {
        string[] open = hasUsers ? [] : AccessSettings.OpenUrls(urls, tls);
        return open.Length == 0
            ? null
            : $"any program that reaches {string.Join(" or ", open)} can read and change all keys. Add users (loom auth enable), "
                + "or ask for certificates (https:// with --cert-file, --key-file, --client-cert-auth and --trusted-ca-file), or listen on 127.0.0.1 only";
    }
}
