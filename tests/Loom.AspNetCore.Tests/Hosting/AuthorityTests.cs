using System.Text;
using Loom.AspNetCore.Hosting;
using Loom.TestNodes;

namespace Loom.AspNetCore.Tests.Hosting;

/// <summary>
/// Goal: a request is served whatever its authority is, as by etcd. One that names no host passes no list of hosts.
/// </summary>
[TestFixture]
internal sealed class AuthorityTests
{
    private const string Served = "200";
    private const string Misdirected = "refused";
    private TestNode node = null!;

    [OneTimeSetUp]
    public async Task StartAsync() => node = await TestNode.StartAsync();

    [OneTimeTearDown]
    public async Task StopAsync() => await node.DisposeAsync();

    [TestCase("127.0.0.1:2379", "127.0.0.1:2379")]
    [TestCase("http://127.0.0.1:2379", "127.0.0.1:2379")]
    [TestCase("https://db.example/", "db.example")]
    [TestCase("http://[::1]:2379/a://b", "[::1]:2379")]
    [TestCase("http://", "unknown.invalid")]
    [TestCase("http:///path", "unknown.invalid")]
    [TestCase("http:/x", "unknown.invalid")]
    [TestCase("#initially=[127.0.0.1:2379]", "unknown.invalid")]
    [TestCase("localhost:2379,b:2379", "unknown.invalid")]
    [TestCase("[::1]", "[::1]")]
    [TestCase("", "")]
    public void The_encoding_reads_host_and_port(string value, string expected) =>
        Assert.That(
            AuthorityEncoding.Instance.GetString(Encoding.Latin1.GetBytes(value).AsSpan()),
            Is.EqualTo(expected)
        );

    [Test]
    public void Other_headers_keep_their_encoding() =>
        Assert.That(new[] { "Host", "authority", "grpc-timeout" }.Select(AuthorityEncoding.Select), Is.All.Null);

    [TestCase("127.0.0.1:2379")]
    [TestCase("http://127.0.0.1:2379/")]
    [TestCase("https://db.example")]
    [TestCase("#initially=[127.0.0.1:2379]")]
    [TestCase("#initially=[http://a:2379;http://b:2379]")]
    [TestCase("a:2379,b:2379")]
    [TestCase("http://")]
    [TestCase("http://a b")]
    [TestCase("http://\u00e9")]
    [TestCase("http://user@host")]
    [TestCase("/run/etcd.sock")]
    [TestCase("a:")]
    [TestCase("[::]:2379")]
    [TestCase("[fe80::1%25eth0]:2379")]
    public async Task A_stream_is_served_whatever_its_authority_is(string authority)
    {
        using RawHttp2 http = await RawHttp2.ConnectAsync(node.Endpoint);
        int byIndex = await http.GetVersionAsync(authority);
        int spelled = await http.GetVersionAsync(authority, spelledName: true);
        Assert.That(
            await http.RespondsAsync(2),
            Is.EquivalentTo(new Dictionary<int, string> { [byIndex] = Served, [spelled] = Served })
        );
    }

    /// <summary>What Go's client 3.5.0 sends with every call.</summary>
    [Test]
    public async Task A_call_with_a_list_of_endpoints_is_served_in_spite_of_a_list_of_hosts()
    {
        await using TestNode strict = await TestNode.StartAsync(settings => settings with { HostWhitelist = ["db"] });
        using RawHttp2 http = await RawHttp2.ConnectAsync(strict.Endpoint);
        byte[] put = [10, 1, (byte)'a', 18, 1, (byte)'1'];
        int call = await http.CallAsync("/etcdserverpb.KV/Put", put, "#initially=[127.0.0.1:2379]");
        Assert.That(await http.EndOfAsync(call), Is.EqualTo("done"));
        Assert.That(strict.Store.Get("a"u8.ToArray()), Is.Not.Null);
    }

    [TestCase("http://a\0")]
    [TestCase("http://a\r\nb")]
    public async Task A_control_character_ends_the_connection(string authority)
    {
        using RawHttp2 http = await RawHttp2.ConnectAsync(node.Endpoint);
        await http.GetVersionAsync(authority);
        Assert.That(
            async () => await http.RespondsAsync(1),
            Throws.TypeOf<IOException>().With.Message.EqualTo("goaway 1")
        );
    }

    /// <summary>
    /// Kestrel keeps streams with the texts of their headers and uses both again: an authority must not be taken for
    /// the one before it.
    /// </summary>
    [Test]
    public async Task Streams_used_again_take_their_own_authority()
    {
        string[] authorities =
        [
            "127.0.0.1:2379",
            "http://127.0.0.1:2379",
            "http://127.0.0.1:2379/x",
            "bad host",
            "http://",
        ];
        await using TestNode strict = await TestNode.StartAsync(settings =>
            settings with
            {
                HostWhitelist = ["127.0.0.1"],
            }
        );
        using RawHttp2 http = await RawHttp2.ConnectAsync(strict.Endpoint);
        for (int round = 0; round < 50; round++)
        {
            Dictionary<int, string> expected = new();
            for (int i = 0; i < 20; i++)
            {
                int which = ((round * 7) + i) % authorities.Length;
                expected.Add(await http.GetVersionAsync(authorities[which]), which < 3 ? Served : Misdirected);
            }

            Assert.That(await http.RespondsAsync(expected.Count), Is.EquivalentTo(expected));
        }
    }
}
