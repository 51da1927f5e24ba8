using System.Buffers;
using System.Buffers.Binary;
using System.IO.Pipelines;
using System.Net;
using Google.Protobuf;
using Loom.AspNetCore.Calls;
using Loom.AspNetCore.Counting;
using Loom.Etcd.Hosting;
using Loom.Etcd.Protos;
using Loom.Etcd.Services;
using Loom.TestNodes;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Loom.AspNetCore.Tests.Etcd;

/// <summary>Goal: a client cannot tell which way its call took, and no request is served on both.</summary>
[TestFixture]
internal sealed class ShortCallsTests
{
    private const string Service = "/etcdserverpb.KV/";
    private static readonly PutRequest Put = new() { Key = Bytes("k"), Value = Bytes("v") };

    private static readonly Dictionary<string, Func<Call>> Unusual = new()
    {
        ["another verb"] = () => new Call("Put", Frame(Put)).With(request => request.Method = "GET"),
        ["HTTP/1.1"] = () => new Call("Put", Frame(Put)).With(request => request.Protocol = "HTTP/1.1"),
        ["text"] = () => new Call("Put", Frame(Put)).With(request => request.ContentType = "text/plain"),
        ["another method"] = () => new("DeleteRange", Frame(Put)),
        ["not ended"] = () => new("Put", Frame(Put), hasEnded: false),
        ["empty"] = () => new("Put", []),
        ["compressed"] = () => new("Put", [1, .. Frame(Put)[1..]]),
        ["cut"] = () => new("Put", Frame(Put)[..^3]),
        ["two messages"] = () => new("Put", [.. Frame(Put), .. Frame(Put)]),
        ["no protobuf"] = () => new("Put", [0, 0, 0, 0, 1, 10]),
        ["large"] = () => new("Put", Frame(new PutRequest(Put) { Value = Bytes(new string('v', 17_000)) })),
    };

    private TestNode node = null!;
    private ShortCalls calls = null!;

    [SetUp]
    public async Task StartAsync()
    {
        node = await TestNode.StartAsync();
        await node.Store.ReadBarrierAsync();
        MemberFacts member = new(node.Store);
        HeaderSource headers = new(member);
        EtcdApi etcd = new(EtcdVersion.Default, hasGateway: false);
        ApiLimits limits = new();
        calls = new(
            new KvService(new(node.Store), headers, limits, new(1 << 20, TimeSpan.FromMilliseconds(50))),
            new CallInterceptor(
                new(node.Store),
                member,
                new(node.Store, TimeSpan.FromSeconds(1), etcd),
                new CallMetrics(false),
                etcd
            ),
            headers,
            limits
        );
        Assert.That(() => headers.HasLeader, Is.True.After(60_000, 10));
    }

    [TearDown]
    public async Task StopAsync() => await node.DisposeAsync();

    [Test]
    public async Task The_usual_calls_are_served_here()
    {
        Call put = await ServeAsync("Put", Put);
        Call range = await ServeAsync("Range", new RangeRequest { Key = Put.Key });
        Call txn = await ServeAsync("Txn", new TxnRequest { Success = { new RequestOp { RequestPut = Put } } });

        Assert.That((string[])[put.Status, range.Status, txn.Status], Is.All.EqualTo("0"));
        long revision = put.Response(PutResponse.Parser).Header.Revision;
        Assert.That(range.Response(RangeResponse.Parser).Kvs.Single().ModRevision, Is.EqualTo(revision));
        Assert.That(txn.Response(TxnResponse.Parser).Header.Revision, Is.EqualTo(revision + 1));
    }

    [Test]
    public async Task Every_other_request_passes_with_all_its_bytes()
    {
        foreach ((string name, Func<Call> make) in Unusual)
        {
            Call call = make();
            byte[]? passed = null;
            await calls.RunAsync(call.Http, async http =>
                passed = (await http.Request.BodyReader.ReadAsync()).Buffer.ToArray()
            );
            Assert.That(passed, Is.EqualTo(call.Sent), name);
        }

        Assert.That(node.Store.Get(Put.Key.Memory), Is.Null);
    }

    // Method: these responses never end, and one connection has room for two of them.
    [Test]
    public async Task A_page_that_is_read_before_it_has_room_still_needs_that_room()
    {
        await node.Store.PutAsync(Put.Key.Memory, new byte[100_000]);
        RangeRequest page = new() { Key = Put.Key };
        Call[] pages =
        [
            await ServeAsync("Range", page),
            await ServeAsync("Range", page),
            await ServeAsync("Range", page),
        ];

        Assert.That(pages.Select(call => call.Status), Is.EqualTo((string[])["0", "0", "8"]));
        Assert.That(pages[0].Response(RangeResponse.Parser).Kvs.Single().Value, Has.Length.EqualTo(100_000));
    }

    [Test]
    public async Task A_refusal_has_the_same_trailers_on_both_ways()
    {
        using HttpClient http = new() { BaseAddress = new Uri("http://" + node.Endpoint) };
        Dictionary<string, string> generic = await GenericRefusalAsync(http);
        Dictionary<string, string> direct = (await ServeAsync("Put", new PutRequest(Put) { Lease = 7 }))
            .Http.Response.Headers.Where(header => header.Key != "Content-Type")
            .ToDictionary(header => header.Key.ToLowerInvariant(), header => header.Value.Single()!.TrimEnd('='));

        Assert.That(direct["grpc-message"], Is.EqualTo("etcdserver: requested lease not found"));
        Assert.That(direct, Is.EquivalentTo(generic));
        Assert.That(direct, Has.Count.GreaterThan(3));
    }

    [Test]
    public void A_message_is_escaped_as_gRPC_says() =>
        Assert.That(ErrorResponse.Escape("a: 5 % ü~\n"), Is.EqualTo("a: 5 %25 %C3%BC~%0A"));

    private static async Task<Dictionary<string, string>> GenericRefusalAsync(HttpClient http)
    {
        using HttpRequestMessage request = new(HttpMethod.Post, Service + "Put")
        {
            Version = HttpVersion.Version20,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            Content = new ByteArrayContent(Frame(new PutRequest(Put) { Lease = 7 }))
            {
                Headers = { ContentType = new("application/grpc+proto") },
            },
        };
        using HttpResponseMessage response = await http.SendAsync(request);
        return response
            .Headers.Where(header => header.Key != "Date")
            .ToDictionary(header => header.Key.ToLowerInvariant(), header => header.Value.Single().TrimEnd('='));
    }

    private async Task<Call> ServeAsync(string method, IMessage request)
    {
        Call call = new(method, Frame(request));
        await calls.RunAsync(call.Http, _ => throw new AssertionException("it took the generic way"));
        return call;
    }

    private static ByteString Bytes(string text) => ByteString.CopyFromUtf8(text);

    private static byte[] Frame(IMessage message)
    {
        byte[] frame = [0, 0, 0, 0, 0, .. message.ToByteArray()];
        BinaryPrimitives.WriteInt32BigEndian(frame.AsSpan(1), frame.Length - 5);
        return frame;
    }

    private sealed class Call : IRequestBodyPipeFeature, IHttpResponseTrailersFeature
    {
        private readonly Pipe body = new();

        public Call(string method, byte[] sent, bool hasEnded = true)
        {
            Sent = sent;
            (Http.Request.Method, Http.Request.Protocol) = ("POST", "HTTP/2");
            (Http.Request.Path, Http.Request.ContentType) = (Service + method, "application/grpc");
            Http.Response.Body = new MemoryStream();
            Http.Features.Set<IRequestBodyPipeFeature>(this);
            Http.Features.Set<IHttpResponseTrailersFeature>(this);
            Assert.That(body.Writer.WriteAsync(sent).AsTask().IsCompleted);
            if (hasEnded)
            {
                body.Writer.Complete();
            }
        }

        public DefaultHttpContext Http { get; } = new();

        public byte[] Sent { get; }

        public PipeReader Reader => body.Reader;

        public IHeaderDictionary Trailers { get; set; } = new HeaderDictionary();

        public string Status => Trailers.GrpcStatus.ToString() + Http.Response.Headers.GrpcStatus;

        public Call With(Action<HttpRequest> change)
        {
            change(Http.Request);
            return this;
        }

        public T Response<T>(MessageParser<T> parser)
            where T : IMessage<T>
        {
            Http.Response.BodyWriter.Complete();
            byte[] frame = ((MemoryStream)Http.Response.Body).ToArray();
            T message = parser.ParseFrom(frame.AsSpan(5));
            Assert.That(frame, Is.EqualTo(Frame(message)));
            return message;
        }
    }
}
