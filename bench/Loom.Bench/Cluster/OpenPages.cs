using System.Diagnostics;
using System.Net;
using System.Text.RegularExpressions;

namespace Loom.Bench.Cluster;

/// <summary>What browsers ask of a member for the page's overview, without the browsers: they would take its cores.</summary>
internal sealed partial class OpenPages : IAsyncDisposable
{
    private static readonly TimeSpan EventsInterval = TimeSpan.FromSeconds(30);

    private readonly CancellationTokenSource end = new();
    private readonly List<Task> pages = [];

    /// <summary>Returns when each page has its first frame.</summary>
    public static async Task<OpenPages> OpenAsync(string endpoint, int count)
    {
        OpenPages open = new();
        for (int i = 0; i < count; i++)
        {
            HttpClient http = Client(endpoint);
            StreamReader stream = await StreamAsync(http);
            await stream.ReadLineAsync();
            open.pages.Add(KeepAsync(http, stream, open.end.Token));
        }

        return open;
    }

    /// <summary>With new connections and no cache: the document, the files that it names, and the first frame.</summary>
    public static async Task<(double Milliseconds, long Bytes)> FirstViewAsync(string endpoint)
    {
        using HttpClient http = Client(endpoint);
        long began = Stopwatch.GetTimestamp();
        string document = await http.GetStringAsync("/loom");
        byte[][] files = await Task.WhenAll(
            Files().Matches(document).Select(file => file.Value).Distinct().Select(http.GetByteArrayAsync)
        );
        using StreamReader stream = await StreamAsync(http);
        string frame = await stream.ReadLineAsync() ?? throw new IOException("The stream has no frame.");
        return (
            Stopwatch.GetElapsedTime(began).TotalMilliseconds,
            document.Length + files.Sum(file => file.Length) + frame.Length
        );
    }

    /// <exception cref="IOException">A stream has ended before: the measurement is worthless.</exception>
    public async ValueTask DisposeAsync()
    {
        await end.CancelAsync();
        await Task.WhenAll(pages);
        end.Dispose();
    }

    [GeneratedRegex(@"loom/\w+\.\w+")]
    private static partial Regex Files();

    private static HttpClient Client(string endpoint) =>
        new(new SocketsHttpHandler { AutomaticDecompression = DecompressionMethods.GZip, MaxConnectionsPerServer = 6 })
        {
            BaseAddress = new Uri(endpoint),
            DefaultRequestHeaders = { { "x-loom-page", "1" } },
        };

    private static async Task<StreamReader> StreamAsync(HttpClient http)
    {
        using HttpRequestMessage request = new(HttpMethod.Post, "/loom/api/stream");
        HttpResponseMessage response = await http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
        return new StreamReader(await response.EnsureSuccessStatusCode().Content.ReadAsStreamAsync());
    }

    private static async Task KeepAsync(HttpClient http, StreamReader stream, CancellationToken token)
    {
        using (http)
        using (stream)
        {
            try
            {
                for (long asked = 0; await stream.ReadLineAsync(token) is not null; )
                {
                    if (asked == 0 || Stopwatch.GetElapsedTime(asked) > EventsInterval)
                    {
                        asked = Stopwatch.GetTimestamp();
                        using StringContent few = new("""{"limit":40}""");
                        (await http.PostAsync("/loom/api/events", few, token)).EnsureSuccessStatusCode().Dispose();
                    }
                }

                throw new IOException("The stream of a page has ended.");
            }
            catch (OperationCanceledException) when (token.IsCancellationRequested)
            {
                // The page is closed.
            }
        }
    }
}
