namespace Loom.Store.Options;

/// <summary>Checks the URLs that members and clients listen on or are told.</summary>
internal static class PeerUrl
{
    /// <summary>The URL in the form host and port that all members write alike.</summary>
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

    /// <summary>URLs separated by commas, checked.</summary>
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
