using System.Net;
using Loom.Platform.Tls;
using Loom.Server.Configuration;

namespace Loom.Server.Hosting;

/// <summary>A client port that serves any caller: told once at start, except on a loopback address.</summary>
internal static class OpenClientPort
{
    /// <summary>Asks the state whether there are users: the node must be ready. Null: the port is protected.</summary>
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
        catch (LoomException)
        {
            // The leader was lost in this moment. A warning is not worth another try.
            return null;
        }
    }

    /// <summary>Null: users or certificates are asked for, or only this machine reaches the port.</summary>
    /// <param name="urls">Where clients are served, checked.</param>
    /// <param name="tls">Of the https ones.</param>
    /// <param name="hasUsers">Authentication is enabled.</param>
    public static string? Warning(IReadOnlyList<string> urls, TlsOptions? tls, bool hasUsers)
    {
        string[] open = hasUsers ? [] : OpenUrls(urls, tls);
        return open.Length == 0
            ? null
            : $"any program that reaches {string.Join(" or ", open)} can read and change all keys. Add users (loom auth enable), "
                + "or ask for certificates (https:// with --cert-file, --key-file, --client-cert-auth and --trusted-ca-file), or listen on 127.0.0.1 only";
    }

    /// <summary>Those that other machines reach without a certificate.</summary>
    public static string[] OpenUrls(IReadOnlyList<string> urls, TlsOptions? tls) =>
        [
            .. urls.Where(url =>
                !IsLocal(new Uri(url))
                && !(
                    url.StartsWith("https:", StringComparison.Ordinal)
                    && tls is not null
                    && TlsCheck.AsksForCertificate(tls)
                )
            ),
        ];

    private static bool IsLocal(Uri url) =>
        url.Host == "localhost" || IPAddress.IsLoopback(IPAddress.Parse(url.Host.Trim('[', ']')));
}
