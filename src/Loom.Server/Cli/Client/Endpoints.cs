using Loom.Client.Options;

namespace Loom.Server.Cli.Client;

/// <summary>
/// Parses and checks the value of <c>--endpoints</c>, a comma-separated list in which each item is "host:port" or a
/// URL.
/// </summary>
internal static class Endpoints
{
    public const string Default = "127.0.0.1:2379";

    /// <summary>Splits the list into its endpoints.</summary>
    /// <exception cref="CommandException">The list is empty, or an item is not an address.</exception>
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

    /// <summary>
    /// Throws if the user wants TLS, but one endpoint has none. A command moves on to the next endpoint if one fails,
    /// even because of a wrong certificate, and would then send the password in cleartext.
    /// </summary>
    /// <exception cref="CommandException">The password could go to an endpoint without TLS.</exception>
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

    /// <summary>Returns the URL of an endpoint. One without a scheme is https if any TLS option is given.</summary>
    public static string Address(string endpoint, bool hasTlsOptions) =>
        endpoint.Contains("://", StringComparison.Ordinal)
            ? endpoint
            : (hasTlsOptions ? "https://" : "http://") + endpoint;
}
