namespace Loom.AspNetCore.Hosting;

/// <summary>Tells the requests of pages in a browser from those of programs.</summary>
internal static class BrowserPage
{
    /// <summary>
    /// Every request of a page that can change something names its origin. A browser that hides it still says whether
    /// the request came from another site. What is left are links and pictures, which only read, and whose response no
    /// page sees.
    /// </summary>
    public static bool HasSent(HttpRequest request, string origin) =>
        origin.Length > 0
        || (
            !HttpMethods.IsGet(request.Method)
            && !HttpMethods.IsHead(request.Method)
            && request.Headers["Sec-Fetch-Site"].ToString() is "cross-site" or "same-site"
        );
}
