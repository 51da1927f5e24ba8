using System.Net;
using Loom.AspNetCore.Dashboard;
using Loom.AspNetCore.Hosting;
using Loom.Server.Configuration;

namespace Loom.Server.Hosting;

/// <summary>
/// Who may call over HTTP. Pages in a browser may if their origin is on the list (<c>--cors</c>). On cleartext a host
/// name that is not on the other list is refused (<c>--host-whitelist</c>, all by default). Programs that are no
/// browser send no origin, and are not asked for one.
/// </summary>
/// <remarks>
/// A browser sends a simple request (a POST of text) to any address and only hides the response from the page: by then a
/// write is done. And a page can reach this machine by a name that its own server resolves to it; its requests name the
/// page's origin then, too. So the origin is checked before the request runs.
/// </remarks>
internal sealed class CrossOrigin(ServeSettings settings)
{
    private const string Any = "*";

    private readonly bool anyOrigin = settings.Cors.Contains(Any, StringComparer.Ordinal);
    private readonly bool anyHost = settings.HostWhitelist.Contains(Any, StringComparer.Ordinal);

    public Task RunAsync(HttpContext context, RequestDelegate next)
    {
        // Both: a page can name any content type, but no browser speaks HTTP/2 without TLS, where the list of host
        // names holds.
        if (
            HttpProtocol.IsHttp2(context.Request.Protocol)
            && context.Request.ContentType?.StartsWith("application/grpc", StringComparison.Ordinal) == true
        )
        {
            return next(context);
        }

        if (
            !anyHost
            && !context.Request.IsHttps
            && !settings.HostWhitelist.Contains(context.Request.Host.Host, StringComparer.OrdinalIgnoreCase)
        )
        {
            return RefuseAsync(
                context,
                HttpStatusCode.MisdirectedRequest,
                $"The host name '{context.Request.Host.Host}' is not on this node's list. Use TLS, or add the name to --host-whitelist.\n"
            );
        }

        // The dashboard takes requests of its own origin only, whatever --cors says.
        if (settings.EnableDashboard && LoomDashboard.Serves(context.Request.Path))
        {
            return next(context);
        }

        string origin = context.Request.Headers.Origin.ToString();
        string? allowed =
            anyOrigin ? Any
            : settings.Cors.Contains(origin, StringComparer.Ordinal) ? origin
            : null;
        if (allowed is null && BrowserPage.HasSent(context.Request, origin))
        {
            return RefuseAsync(
                context,
                HttpStatusCode.Forbidden,
                "Pages of this origin may not call this node. To let them, add the origin to --cors.\n"
            );
        }

        if (allowed is not null)
        {
            HttpResponse response = context.Response;
            response.Headers.AccessControlAllowOrigin = allowed;
            response.Headers.AccessControlAllowMethods = "POST, GET, OPTIONS, PUT, DELETE";
            response.Headers.AccessControlAllowHeaders = "accept, content-type, authorization";
        }

        return HttpMethods.IsOptions(context.Request.Method) ? Task.CompletedTask : next(context);
    }

    private static Task RefuseAsync(HttpContext context, HttpStatusCode status, string text)
    {
        context.Response.StatusCode = (int)status;
        return context.Response.WriteAsync(text);
    }
}
