using Loom.Core.Options;

namespace Loom.Store.Options;

/// <summary>Validates the URLs on which members listen, and those at which members and clients reach them.</summary>
internal static class PeerUrl
{
    /// <summary>
    /// Validates a URL, and returns it in the canonical form <c>scheme://host:port</c>, so that all members write it
    /// alike. An error message names <paramref name="setting"/>.
    /// </summary>
    public static string Check(string setting, string text)
    {
        if (text.StartsWith("unix", StringComparison.OrdinalIgnoreCase))
        {
            throw new ConfigurationException(
                $"{setting} has {text}, and only the client port of a node can be a Unix socket",
                "write http://host:port"
            );
        }

        if (
            !Uri.TryCreate(text, UriKind.Absolute, out Uri? uri)
            || uri.Scheme is not ("http" or "https")
            || uri.AbsolutePath != "/"
            || uri.Query.Length > 0
            || !HasPort(text)
        )
        {
            throw new ConfigurationException(
                $"{setting} has '{text}', which is not http://host:port",
                "write http://host:port or https://host:port"
            );
        }

        return $"{uri.Scheme}://{uri.Authority}{(uri.IsDefaultPort ? $":{uri.Port}" : "")}";
    }

    /// <summary>
    /// Validates URLs that are separated by commas, and returns their canonical forms without duplicates.
    /// </summary>
    public static IReadOnlyList<string> CheckAll(string setting, string text) =>
        [
            .. text.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)
                .Select(url => Check(setting, url))
                .Distinct(StringComparer.Ordinal),
        ];

    private static bool HasPort(string text)
    {
        int colon = text.LastIndexOf(':');
        return colon > text.IndexOf(':', StringComparison.Ordinal)
            && text[(colon + 1)..].TrimEnd('/').All(char.IsAsciiDigit)
            && text[(colon + 1)..].TrimEnd('/').Length > 0;
    }
}
