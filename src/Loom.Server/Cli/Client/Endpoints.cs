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

    /// <summary>A command goes on to the next endpoint if one fails, also if its certificate is wrong.</summary>
    /// <exception cref="CommandException">The user wants TLS, and a password would go to an endpoint without it.</exception>
    public static void RequireTlsOfAllOrNone(IReadOnlyList<string> endpoints, bool hasTlsOptions)
    {
        if (
            endpoints.FirstOrDefault(one => Has(one, "http")) is { } plain
            && (hasTlsOptions || endpoints.Any(one => Has(one, "https")))
        )
        {
            throw CommandException.Usage(
                $"TLS is asked for, and the password would go to {plain} without it. Nothing was sent",
                "write https:// before each endpoint"
            );
        }

        bool Has(string endpoint, string scheme) => ClientSettings.UrlOf(endpoint, hasTlsOptions)?.Scheme == scheme;
    }

    /// <summary>The URL of an endpoint. One without a scheme is https if any option of TLS is given.</summary>
    public static string Address(string endpoint, bool hasTlsOptions) =>
        endpoint.Contains("://", StringComparison.Ordinal)
            ? endpoint
            : (hasTlsOptions ? "https://" : "http://") + endpoint;
}
