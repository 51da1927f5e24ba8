namespace Loom.AspNetCore.Hosting;

/// <summary>Distinguishes the requests of web pages in a browser from those of programs.</summary>
internal static class BrowserPage
{
    /// <summary>
    /// Returns whether a web page has sent the request. Every request of a page that can change something names its
    /// origin, and a browser that hides the origin still says whether the request came from another site. That leaves
    /// links and pictures, which only read, and whose response no page sees.
    /// </summary>
    public static bool HasSent(HttpRequest request, string origin) =>
        origin.Length > 0
        || (
            !HttpMethods.IsGet(request.Method)
            && !HttpMethods.IsHead(request.Method)
            && request.Headers["Sec-Fetch-Site"].ToString() is "cross-site" or "same-site"
        );
}
