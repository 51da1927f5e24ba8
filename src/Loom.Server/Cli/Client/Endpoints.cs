using Loom.Client.Options;

namespace Loom.Server.Cli.Client;

/// <summary>The value of <c>--endpoints</c>: "host:port" or a URL; several with commas.</summary>
internal static class Endpoints
{
    public const string Default = "127.0.0.1:2379";

    /// <exception cref="CommandException">There is none, or one is no address.</exception>
    public static IReadOnlyList<string> Parse(string text)
    {
        string[] parts = text.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
        return parts.Length == 0
                ? throw CommandException.Usage("no endpoint is given", "write --endpoints host:port,host:port")
            : Array.Find(parts, part => ClientSettings.UrlOf(part, hasTls: false) is null) is { } wrong
                ? throw CommandException.Usage(
                    $"'{wrong}' is not an endpoint",
                    "write host:port, http://host:port or https://host:port; for a Unix socket, unix:///path"
                )
            : parts;
    }

    /// <summary>The URL of an endpoint. One without a scheme is https if any option of TLS is given.</summary>
    public static string Address(string endpoint, bool hasTlsOptions) =>
        endpoint.Contains("://", StringComparison.Ordinal)
            ? endpoint
            : (hasTlsOptions ? "https://" : "http://") + endpoint;
}
