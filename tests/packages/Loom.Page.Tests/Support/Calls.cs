using System.Net;
using System.Text.Json.Nodes;
using Loom.TestSupport;

namespace Loom.Page.Tests.Support;

/// <summary>The requests of the page, made by a program. So a test sees what a member sends, not what is drawn.</summary>
internal sealed class Calls(string page) : IDisposable
{
    private readonly HttpClient http = new() { Timeout = Wait.Timeout };

    /// <summary>Sent with every request. An empty value leaves the header out.</summary>
    public Dictionary<string, string> Headers { get; } = new() { ["x-loom-page"] = "1" };

    public static string Base64(string text) => Convert.ToBase64String(DashboardCalls.Bytes(text));

    /// <summary>Null: the stream has ended.</summary>
    public static async Task<JsonNode?> NextAsync(StreamReader stream)
    {
        while (await stream.ReadLineAsync().WaitAsync(Wait.Timeout) is { } line)
        {
            if (line.Length > 0)
            {
                return JsonNode.Parse(line["data: ".Length..]);
            }
        }

        return null;
    }

    public async Task<HttpResponseMessage> SendAsync(HttpMethod method, string path, string? body = null)
    {
        using HttpRequestMessage request = new(method, page + path);
        request.Content = body is null ? null : new StringContent(body);
        foreach ((string name, string value) in Headers.Where(header => header.Value.Length > 0))
        {
            request.Headers.Add(name, value);
        }

        return await http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
    }

    public async Task<HttpStatusCode> StatusAsync(string call, string body = "{}")
    {
        using HttpResponseMessage response = await SendAsync(HttpMethod.Post, "/api/" + call, body);
        return response.StatusCode;
    }

    /// <summary>The call must succeed.</summary>
    public async Task<JsonNode> AskAsync(string call, string body = "{}")
    {
        using HttpResponseMessage response = await SendAsync(HttpMethod.Post, "/api/" + call, body);
        string text = await response.Content.ReadAsStringAsync();
        return response.IsSuccessStatusCode ? JsonNode.Parse(text)! : throw new HttpRequestException(text);
    }

    public async Task LogInAsync(string user) =>
        Headers["token"] = (string)
            (await AskAsync("login", $$"""{"user":"{{user}}","password":"{{DashboardCalls.Password}}"}"""))["token"]!;

    public async Task<StreamReader> StreamAsync() =>
        new(
            await (await SendAsync(HttpMethod.Post, "/api/stream"))
                .EnsureSuccessStatusCode()
                .Content.ReadAsStreamAsync()
        );

    public void Dispose() => http.Dispose();
}
