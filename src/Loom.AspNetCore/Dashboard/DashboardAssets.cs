using System.Collections.Frozen;
using System.IO.Compression;
using System.IO.Hashing;

namespace Loom.AspNetCore.Dashboard;

/// <summary>
/// Serves the static files of the dashboard from the assembly's resources. Each is read and compressed at its first
/// request.
/// </summary>
internal static class DashboardAssets
{
    public const string Index = "index.html";
    private const string Prefix = "page/";

    private static readonly FrozenDictionary<string, Lazy<Asset>> All = typeof(DashboardAssets)
        .Assembly.GetManifestResourceNames()
        .Where(name => name.StartsWith(Prefix, StringComparison.Ordinal))
        .ToFrozenDictionary(name => name[Prefix.Length..], name => new Lazy<Asset>(() => Read(name)));

    public static async Task SendAsync(HttpContext context, string name)
    {
        HttpRequest request = context.Request;
        HttpResponse response = context.Response;
        bool reads = HttpMethods.IsGet(request.Method) || HttpMethods.IsHead(request.Method);
        if (!reads || !All.TryGetValue(name, out Lazy<Asset>? found))
        {
            throw new DashboardRefusal(StatusCodes.Status404NotFound, "The page has no such file. Open /loom.");
        }

        // The browser must revalidate its copy each time, so that it never runs old scripts against an upgraded member.
        Asset asset = found.Value;
        response.Headers.CacheControl = "no-cache";
        response.Headers.Vary = "accept-encoding";
        response.Headers.ETag = asset.Tag;
        if (request.Headers.IfNoneMatch == asset.Tag)
        {
            response.StatusCode = StatusCodes.Status304NotModified;
            return;
        }

        byte[] bytes = asset.Plain;
        if (request.GetTypedHeaders().AcceptEncoding.Any(taken => taken.Value == "gzip" && taken.Quality != 0))
        {
            response.Headers.ContentEncoding = "gzip";
            bytes = asset.Compressed;
        }

        response.ContentType = asset.Type;
        response.ContentLength = bytes.Length;
        await response.Body.WriteAsync(bytes, context.RequestAborted);
    }

    private static Asset Read(string name)
    {
        using Stream resource = typeof(DashboardAssets).Assembly.GetManifestResourceStream(name)!;
        byte[] plain = new byte[resource.Length];
        resource.ReadExactly(plain);
        using MemoryStream compressed = new();
        using (GZipStream gzip = new(compressed, CompressionLevel.Optimal))
        {
            gzip.Write(plain);
        }

        string type = Path.GetExtension(name) switch
        {
            ".html" => "text/html",
            ".css" => "text/css",
            ".svg" => "image/svg+xml",
            _ => "text/javascript",
        };
        string tag = $"W/\"{XxHash3.HashToUInt64(plain):x16}\"";
        return new Asset(plain, compressed.ToArray(), type + "; charset=utf-8", tag);
    }

    private sealed record Asset(byte[] Plain, byte[] Compressed, string Type, string Tag);
}
