using System.Net;
using Loom.TestNodes;

namespace Loom.Server.Tests.Hosting;

[TestFixture]
internal sealed class CrossOriginTests
{
    [TestCase("/version")]
    [TestCase("/health")]
    [TestCase("/v3/kv/range")]
    [TestCase("/nothing")]
    public async Task With_all_origins_every_answer_lets_pages_read_it(string path)
    {
        await using TestNode node = await TestNode.StartAsync(settings => settings with { Cors = ["*"] });
        using HttpResponseMessage response = await SendAsync(node, HttpMethod.Get, path, "http://page.example");
        Assert.That(response.Headers.GetValues("Access-Control-Allow-Origin"), Is.EqualTo((string[])["*"]));
        using HttpResponseMessage preflight = await SendAsync(node, HttpMethod.Options, path, "http://page.example");
        Assert.That(preflight.StatusCode, Is.EqualTo(HttpStatusCode.OK));
        Assert.That(
            preflight.Headers.GetValues("Access-Control-Allow-Methods"),
            Is.EqualTo((string[])["POST, GET, OPTIONS, PUT, DELETE"])
        );
        Assert.That(
            preflight.Headers.GetValues("Access-Control-Allow-Headers"),
            Is.EqualTo((string[])["accept, content-type, authorization"])
        );
    }

    [Test]
    public async Task A_list_of_origins_lets_only_those()
    {
        await using TestNode node = await TestNode.StartAsync(settings =>
            settings with
            {
                Cors = ["http://page.example"],
            }
        );
        using HttpResponseMessage one = await SendAsync(node, HttpMethod.Get, "/version", "http://page.example");
        Assert.That(
            one.Headers.GetValues("Access-Control-Allow-Origin"),
            Is.EqualTo((string[])["http://page.example"])
        );
        using HttpResponseMessage other = await SendAsync(node, HttpMethod.Get, "/version", "http://other.example");
        Assert.That(
            (other.StatusCode, other.Headers.Contains("Access-Control-Allow-Origin")),
            Is.EqualTo((HttpStatusCode.Forbidden, false))
        );
    }

    /// <summary>
    /// What a browser sends for a page of another origin without asking first, and for a page that reaches the node by
    /// a name of its own (then host and origin are alike). Refused by default and with a list; the write must not be
    /// done.
    /// </summary>
    [TestCase("Origin", "http://page.example", null)]
    [TestCase("Origin", "http://page.example:2379", "page.example:2379")]
    [TestCase("Origin", "null", null)]
    [TestCase("Sec-Fetch-Site", "cross-site", null)]
    [TestCase("Sec-Fetch-Site", "same-site", null)]
    public async Task A_page_that_is_not_allowed_writes_nothing(string header, string value, string? host)
    {
        foreach (
            string[] allowed in (string[][])
                [
                    [],
                    ["https://a.example"],
                ]
        )
        {
            await using TestNode node = await TestNode.StartAsync(settings => settings with { Cors = allowed });
            Assert.That(await PutAsync(node, (header, value), host), Is.EqualTo(HttpStatusCode.Forbidden));
            Assert.That(
                (
                    await node.Kv.RangeAsync(
                        new Loom.Etcd.Protos.RangeRequest { Key = Google.Protobuf.ByteString.CopyFromUtf8("a") }
                    )
                ).Count,
                Is.Zero
            );
        }
    }

    [Test]
    public async Task Programs_and_allowed_pages_write()
    {
        await using TestNode node = await TestNode.StartAsync(settings =>
            settings with
            {
                Cors = ["https://a.example"],
            }
        );
        Assert.That(await PutAsync(node, ("X-Program", "curl"), null), Is.EqualTo(HttpStatusCode.OK));
        Assert.That(await PutAsync(node, ("Sec-Fetch-Site", "none"), null), Is.EqualTo(HttpStatusCode.OK));
        Assert.That(await PutAsync(node, ("Origin", "https://a.example"), null), Is.EqualTo(HttpStatusCode.OK));
        using HttpResponseMessage link = await SendAsync(node, HttpMethod.Get, "/metrics", null);
        Assert.That(link.StatusCode, Is.EqualTo(HttpStatusCode.OK));
    }

    [Test]
    public async Task A_list_of_host_names_refuses_others()
    {
        await using TestNode node = await TestNode.StartAsync(settings =>
            settings with
            {
                HostWhitelist = ["db.example"],
            }
        );
        using HttpResponseMessage other = await SendAsync(node, HttpMethod.Get, "/version", null);
        Assert.That(other.StatusCode, Is.EqualTo(HttpStatusCode.MisdirectedRequest));
        using HttpResponseMessage listed = await SendAsync(node, HttpMethod.Get, "/version", null, "db.example");
        Assert.That(listed.StatusCode, Is.EqualTo(HttpStatusCode.OK));
        Assert.That(
            (
                await node.Kv.RangeAsync(
                    new Loom.Etcd.Protos.RangeRequest { Key = Google.Protobuf.ByteString.CopyFromUtf8("a") }
                )
            ).Count,
            Is.Zero,
            "gRPC is not asked"
        );
    }

    /// <summary>
    /// The JSON gateway takes any content type, and a page that reaches the node by a name of its own may send any.
    /// </summary>
    [Test]
    public async Task A_request_that_calls_itself_gRPC_is_none_on_HTTP_1()
    {
        await using TestNode node = await TestNode.StartAsync(settings =>
            settings with
            {
                HostWhitelist = ["db.example"],
            }
        );
        using HttpClient http = new();
        using StringContent content = new(
            """{"key":"YQ=="}""",
            new System.Net.Http.Headers.MediaTypeHeaderValue("application/grpc")
        );
        using HttpResponseMessage response = await http.PostAsync(
            new Uri($"http://{node.Endpoint}/v3/kv/range"),
            content
        );
        Assert.That(response.StatusCode, Is.EqualTo(HttpStatusCode.MisdirectedRequest));
    }

    private static async Task<HttpStatusCode> PutAsync(TestNode node, (string Name, string Value) header, string? host)
    {
        using HttpClient http = new();
        using HttpRequestMessage request = new(HttpMethod.Post, new Uri($"http://{node.Endpoint}/v3/kv/put"));
        request.Content = new StringContent(
            """{"key":"YQ==","value":"Yg=="}""",
            new System.Net.Http.Headers.MediaTypeHeaderValue("text/plain")
        );
        request.Headers.Host = host;
        request.Headers.Add(header.Name, header.Value);
        using HttpResponseMessage response = await http.SendAsync(request);
        return response.StatusCode;
    }

    private static async Task<HttpResponseMessage> SendAsync(
        TestNode node,
        HttpMethod method,
        string path,
        string? origin,
        string? host = null
    )
    {
        using HttpClient http = new();
        using HttpRequestMessage request = new(method, new Uri($"http://{node.Endpoint}{path}"));
        request.Headers.Host = host;
        if (origin is not null)
        {
            request.Headers.Add("Origin", origin);
        }

        return await http.SendAsync(request);
    }
}
