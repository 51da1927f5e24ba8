using System.Net;
using Loom.AspNetCore.Calls;
using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.AspNetCore.Tests.Hostile;

/// <summary>The calls of the page count against the same memory as those of gRPC and the JSON gateway.</summary>
[TestFixture]
internal sealed class DashboardLimitsTests
{
    /// <summary>A login needs no token, and its parsed body is held while the password waits for its turn.</summary>
    [Test]
    [Category(Tier.Slow)]
    public async Task Values_are_counted_before_a_login_is_parsed()
    {
        await using TestNode node = await TestNode.StartAsync();
        using HttpClient http = new();
        string zeros = string.Join(',', Enumerable.Repeat(0, 1000));
        using HttpResponseMessage response = await CallAsync(http, node, "login", $$"""{"more":[{{zeros}}]}""");
        Assert.That(response.StatusCode, Is.EqualTo(HttpStatusCode.RequestEntityTooLarge));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_large_answer_holds_its_memory_until_its_client_has_it()
    {
        const string Key = """{"key":"aw=="}""";
        await using TestNode node = await TestNode.StartAsync(settings =>
            settings with
            {
                Limits = new ApiLimits { ResponseMemoryBytes = 1 << 20 },
            }
        );
        await node.Store.PutAsync("k"u8.ToArray(), new byte[256 << 10]);
        using HttpClient http = new();
        async Task<HttpStatusCode> StatusAsync(string call)
        {
            using HttpResponseMessage response = await CallAsync(http, node, call, Key);
            return response.StatusCode;
        }

        using HttpResponseMessage unread = await CallAsync(http, node, "value", Key);
        Assert.That(await StatusAsync("value"), Is.EqualTo(HttpStatusCode.TooManyRequests));
        Assert.That(await StatusAsync("keys"), Is.EqualTo(HttpStatusCode.OK), "a small answer takes no room");

        Assert.That(await unread.Content.ReadAsStringAsync(), Does.Contain("\"size\":262144"));
        await Wait.UntilAsync(() => StatusAsync("value"), status => status == HttpStatusCode.OK);
    }

    /// <summary>Over HTTP/2, whose window of 64 KiB holds back a response that is not read.</summary>
    [Test]
    public async Task A_refusal_has_its_code_in_a_header()
    {
        await using TestNode node = await TestNode.StartAsync();
        using HttpClient http = new();
        using HttpResponseMessage response = await CallAsync(http, node, "login", """{"user":"a","password":"b"}""");
        Assert.That(response.Headers.GetValues("loom-code").Single(), Is.EqualTo("LOOM1065"));
    }

    private static async Task<HttpResponseMessage> CallAsync(HttpClient http, TestNode node, string call, string body)
    {
        using HttpRequestMessage request = new(HttpMethod.Post, $"http://{node.Endpoint}/loom/api/{call}")
        {
            Version = HttpVersion.Version20,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            Headers = { { "x-loom-page", "1" } },
            Content = new StringContent(body),
        };
        return await http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
    }
}
