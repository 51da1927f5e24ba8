using System.Diagnostics;
using System.Net;
using System.Text.Json;

namespace LoomSamples;

// How a story talks to its servers. Every wait ends with a SampleFailedException after 90 s.
public sealed partial class Fleet
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(90);

    private readonly HttpClient http = new(new SocketsHttpHandler { UseProxy = false })
    {
        Timeout = TimeSpan.FromSeconds(20),
    };

    private int repeats;

    /// <summary>How often a request other than GET was sent again, because it got no response or a server error.</summary>
    public int Repeats => repeats;

    /// <summary>Sends a request until its answer is no server error, as a client should. The body goes as JSON, and the token as a bearer token.</summary>
    public async Task<(HttpStatusCode Status, string Body)> SendAsync(
        HttpMethod method,
        string url,
        object? body = null,
        string? token = null
    )
    {
        (HttpStatusCode Status, string Body) result = default;
        await UntilAsync(
            () => $"an answer to {method} {url} (the last was {(int)result.Status} {result.Body})",
            async () =>
            {
                result = await SendOnceAsync(method, url, body, token);
                bool isFinal = result.Status < HttpStatusCode.InternalServerError;
                Interlocked.Add(ref repeats, isFinal || method == HttpMethod.Get ? 0 : 1);
                return isFinal;
            }
        );
        return result;
    }

    /// <summary>Sends a PUT, which must succeed.</summary>
    public async Task PutAsync(string url, object body) => BodyOf(url, await SendAsync(HttpMethod.Put, url, body));

    /// <summary>Reads JSON.</summary>
    public async Task<T> GetAsync<T>(string url) =>
        JsonSerializer.Deserialize<T>(BodyOf(url, await SendAsync(HttpMethod.Get, url)), JsonSerializerOptions.Web)!;

    /// <summary>Reads JSON again and again, until it is as wanted.</summary>
    public async Task<T> GetAsync<T>(string url, Func<T, bool> until)
    {
        T value = default!;
        await UntilAsync(
            () => $"another value at {url} than {JsonSerializer.Serialize(value)}",
            async () => until(value = await GetAsync<T>(url))
        );
        return value;
    }

    /// <summary>Waits until a condition holds. The text completes "waited in vain for".</summary>
    public Task UntilAsync(string what, Func<bool> holds) => UntilAsync(() => what, () => Task.FromResult(holds()));

    /// <summary>Finds the server for which a probe, such as <c>/lb/leader</c>, answers with 200.</summary>
    public async Task<Server> FindAsync(string probe)
    {
        int turn = 0;
        await UntilAsync(
            () => $"a server that passes {probe}",
            async () =>
                (await SendOnceAsync(HttpMethod.Get, Servers[++turn % Servers.Count].Url + probe, null)).Status
                == HttpStatusCode.OK
        );
        return Servers[turn % Servers.Count];
    }

    private static string BodyOf(string url, (HttpStatusCode Status, string Body) result) =>
        result.Status < HttpStatusCode.MultipleChoices
            ? result.Body
            : throw new SampleFailedException($"{url} answered {(int)result.Status} {result.Body}");

    /// <summary>Waits until a condition holds. The text completes "waited in vain for".</summary>
    public async Task UntilAsync(Func<string> what, Func<Task<bool>> holds)
    {
        Stopwatch waited = Stopwatch.StartNew();
        while (!await holds())
        {
            RequireNoCrash();
            if (waited.Elapsed > Timeout)
            {
                throw new SampleFailedException($"The sample waited {Timeout.TotalSeconds} s in vain for {what()}.");
            }

            await Task.Delay(TimeSpan.FromMilliseconds(100), interrupt);
        }
    }

    private async Task<(HttpStatusCode Status, string Body)> SendOnceAsync(
        HttpMethod method,
        string url,
        object? body,
        string? token = null
    )
    {
        try
        {
            using HttpRequestMessage request = new(method, url);
            request.Content = body is null ? null : JsonContent.Create(body);
            request.Headers.Authorization = token is null ? null : new("Bearer", token);
            using HttpResponseMessage response = await http.SendAsync(request, interrupt);
            return (response.StatusCode, await response.Content.ReadAsStringAsync(interrupt));
        }
        catch (Exception exception) when (exception is HttpRequestException or TaskCanceledException)
        {
            return (HttpStatusCode.ServiceUnavailable, exception.Message);
        }
    }
}
