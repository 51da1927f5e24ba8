using System.Net;
using Microsoft.AspNetCore.Http.Features;

namespace Loom.AspNetCore.Dashboard;

/// <summary>
/// Protects the dashboard against the pages of other sites: cross-site requests, framing and DNS rebinding.
/// <c>--cors</c> does not relax these checks.
/// </summary>
internal sealed class DashboardGuard(ILoomReplica store, IReadOnlyCollection<string> hosts)
{
    /// <summary>
    /// The header that each API call must have. An HTML form cannot send it, and a script of another origin would need
    /// a CORS preflight, which is never granted.
    /// </summary>
    public const string Mark = "x-loom-page";

    private const string Policy =
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; "
        + "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
        + "require-trusted-types-for 'script'; trusted-types 'none'";

    public static void SetHeaders(IHeaderDictionary headers)
    {
        headers.ContentSecurityPolicy = Policy;
        headers.XContentTypeOptions = "nosniff";
        headers.CacheControl = "no-store";
        headers["Referrer-Policy"] = "same-origin";
        headers["Cross-Origin-Resource-Policy"] = "same-origin";
    }

    /// <summary>
    /// Refuses a request whose Host header is not a known name of this member. Another site can make its own name
    /// resolve to this machine (DNS rebinding), and its script then has the origin of this dashboard. Only the Host
    /// header reveals that. With TLS any name passes, because the browser has checked it against the certificate.
    /// </summary>
    public void RequireKnownHost(HttpContext context)
    {
        string host = context.Request.Host.Host;
        bool isKnown =
            (context.Request.IsHttps && context.Features.Get<ITlsConnectionFeature>() is not null)
            || IPAddress.TryParse(host, out _)
            || Same(host, "localhost")
            || hosts.Any(known => Same(host, known))
            || store
                .Cluster.Members.SelectMany(member => member.ClientUrls)
                .Any(url => Uri.TryCreate(url, UriKind.Absolute, out Uri? advertised) && Same(host, advertised.Host));
        if (!isKnown)
        {
            throw new DashboardRefusal(
                StatusCodes.Status421MisdirectedRequest,
                "The page is not served under this host name. Use the member's address, or TLS. "
                    + "Or add the name to --host-whitelist (in an application: LoomPageOptions.Hosts)."
            );
        }
    }

    /// <summary>
    /// Refuses a request unless it is a POST from the dashboard's own origin with the header <see cref="Mark"/>. Every
    /// call that reads or changes the store must pass this check.
    /// </summary>
    public static void RequireOwnPage(HttpRequest request)
    {
        // Browsers send Sec-Fetch-Site only with TLS and to localhost. Where it is sent it takes precedence over
        // Origin, because a proxy may change the Host that Origin is compared with.
        string site = request.Headers["Sec-Fetch-Site"].ToString();
        string origin = request.Headers.Origin.ToString();
        bool isOwn =
            site.Length > 0
                ? site == "same-origin"
                : origin.Length == 0
                    || Same(origin, $"http://{request.Host.Value}")
                    || Same(origin, $"https://{request.Host.Value}");
        if (!isOwn || !HttpMethods.IsPost(request.Method) || !request.Headers.ContainsKey(Mark))
        {
            throw new DashboardRefusal(
                StatusCodes.Status403Forbidden,
                "Only the page at /loom may make this call. Nothing was changed. Programs use Loom.Client, or the command loom."
            );
        }
    }

    private static bool Same(string one, string other) => string.Equals(one, other, StringComparison.OrdinalIgnoreCase);
}
