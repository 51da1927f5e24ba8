using System.Net;
using System.Text;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Grpc.Core;
using Grpc.Net.Client;
using Loom.Etcd.Gateway;
using Loom.Etcd.Protos;
using Loom.TestNodes;
using Loom.TestSupport;
using GrpcMethod = Grpc.Core.Method<byte[], byte[]>;

namespace Loom.AspNetCore.Tests.Hostile;

/// <summary>
/// Bytes that no client of good will sends, to every method, over gRPC and as JSON: each call is answered with a status
/// of etcd's, none of them means that a handler threw, and the node serves as before.
/// Eight rounds, times LOOM_ROUNDS. The seed is printed; LOOM_SEED repeats one.
/// </summary>
[TestFixture]
internal sealed class HostileCallsTests
{
    private static readonly int Rounds = 8 * TestRun.Rounds;

    // What a client may not see: a handler that threw.
    private const string Thrown = "Exception was thrown by handler";

    private static readonly TimeSpan Timeout = TimeSpan.FromMilliseconds(300);
    private static readonly Marshaller<byte[]> Raw = Marshallers.Create<byte[]>(bytes => bytes, bytes => bytes);

    [Test]
    [Category(Tier.Slow)]
    public async Task Any_bytes_on_grpc_get_an_answer()
    {
        RandomMessages messages = new(Seed());
        await using TestNode node = await TestNode.StartAsync();
        using GrpcChannel channel = GrpcChannel.ForAddress("http://" + node.Endpoint);
        CallInvoker calls = channel.CreateCallInvoker();
        for (int round = 0; round < Rounds; round++)
        {
            // One of each kind at a time: those that wait for something do so together.
            await Task.WhenAll(
                Methods()
                    .Select(method =>
                    {
                        byte[] request = messages.Damaged(messages.Next(method.InputType));
                        return CallAsync(calls, method, request);
                    })
            );
        }

        await AssertServesAsync(node);
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task Any_text_on_the_gateway_gets_an_answer()
    {
        RandomMessages messages = new(Seed());
        JsonFormatter json = new(JsonFormatter.Settings.Default.WithPreserveProtoFieldNames(true));
        await using TestNode node = await TestNode.StartAsync();
        using HttpClient http = new() { BaseAddress = new Uri("http://" + node.Endpoint) };
        for (int round = 0; round < Rounds; round++)
        {
            await Task.WhenAll(
                GatewayRoutes
                    .All.Where(route => route.Value.Name != "MoveLeader")
                    .Select(route =>
                        PostAsync(
                            http,
                            "/v3/" + route.Key,
                            messages.Damaged(json.Format(messages.Next(route.Value.InputType)))
                        )
                    )
            );
        }

        await AssertServesAsync(node);
    }

    /// <summary>
    /// Two bytes for each condition, and an end that is no message: who parses before counting finds that end.
    /// </summary>
    [Test]
    [Category(Tier.Slow)]
    public async Task Fields_are_counted_before_a_message_is_made_of_them()
    {
        byte[] conditions = [.. Enumerable.Repeat<byte[]>([0x0A, 0x00], 900_000).SelectMany(field => field), 0xFF];
        await using TestNode node = await TestNode.StartAsync();
        RpcException refused = await RefusedAsync(node, KV.Descriptor, "Txn", conditions);
        Assert.That(
            (refused.StatusCode, refused.Status.Detail),
            Is.EqualTo((StatusCode.InvalidArgument, "etcdserver: too many operations in txn request"))
        );
        refused = await RefusedAsync(node, KV.Descriptor, "Put", conditions);
        Assert.That(
            (refused.StatusCode, refused.Status.Detail),
            Is.EqualTo(
                (StatusCode.ResourceExhausted, "grpc: received message larger than max (more than 69632 fields)")
            )
        );
        await AssertServesAsync(node);
    }

    /// <summary>
    /// etcd has no decompressor, so no client compresses. A small compressed request could become a very large one.
    /// </summary>
    [Test]
    public async Task A_compressed_request_is_refused()
    {
        await using TestNode node = await TestNode.StartAsync();
        RpcException refused = await RefusedAsync(
            node,
            KV.Descriptor,
            "Put",
            new byte[100_000],
            new Metadata { { "grpc-internal-encoding-request", "gzip" } }
        );
        Assert.That(refused.StatusCode, Is.EqualTo(StatusCode.Unimplemented));
    }

    private static async Task<RpcException> RefusedAsync(
        TestNode node,
        Google.Protobuf.Reflection.ServiceDescriptor service,
        string name,
        byte[] request,
        Metadata? headers = null
    )
    {
        using GrpcChannel channel = GrpcChannel.ForAddress("http://" + node.Endpoint);
        GrpcMethod method = new(MethodType.Unary, service.FullName, name, Raw, Raw);
        return (
            await Assert.ThrowsAsync<RpcException>(async () =>
                await channel.CreateCallInvoker().AsyncUnaryCall(method, null, new CallOptions(headers), request)
            )
        )!;
    }

    private static int Seed()
    {
        int seed = int.TryParse(Environment.GetEnvironmentVariable("LOOM_SEED"), out int given)
            ? given
            : Random.Shared.Next();
        TestContext.Out.WriteLine($"LOOM_SEED={seed}");
        return seed;
    }

    private static IEnumerable<MethodDescriptor> Methods() => GatewayRoutes.All.Values.Distinct();

    private static async Task CallAsync(CallInvoker calls, MethodDescriptor method, byte[] request)
    {
        string what = $"{method.FullName} {Convert.ToHexString(request)}";
        using CancellationTokenSource timeout = new(Timeout);
        CallOptions options = new(deadline: DateTime.UtcNow.AddSeconds(60), cancellationToken: timeout.Token);
        try
        {
            GrpcMethod raw = new(
                method.IsServerStreaming ? MethodType.DuplexStreaming : MethodType.Unary,
                method.Service.FullName,
                method.Name,
                Raw,
                Raw
            );
            if (raw.Type == MethodType.Unary)
            {
                await calls.AsyncUnaryCall(raw, null, options, request);
                return;
            }

            using AsyncDuplexStreamingCall<byte[], byte[]> call = calls.AsyncDuplexStreamingCall(raw, null, options);
            await call.RequestStream.WriteAsync(request, CancellationToken.None);
            await call.RequestStream.CompleteAsync();
            while (await call.ResponseStream.MoveNext(timeout.Token)) { }
        }
        catch (RpcException exception)
        {
            // Bytes that are no message fail in gRPC's own reader, before any handler.
            Assert.That(
                !exception.Status.Detail.Contains(Thrown, StringComparison.Ordinal) || !IsMessage(method, request),
                what
            );
            Assert.That(exception.StatusCode, Is.Not.EqualTo(StatusCode.Internal), $"{exception.Status}: {what}");
        }
        catch (OperationCanceledException)
        {
            // It waits for something, as a watch does, and was given up.
        }
    }

    private static bool IsMessage(MethodDescriptor method, byte[] bytes)
    {
        try
        {
            method.InputType.Parser.ParseFrom(bytes);
            return true;
        }
        catch (InvalidProtocolBufferException)
        {
            return false;
        }
    }

    private static async Task PostAsync(HttpClient http, string path, string body)
    {
        using CancellationTokenSource timeout = new(Timeout);
        try
        {
            using StringContent content = new(body, Encoding.UTF8, "application/json");
            using HttpResponseMessage response = await http.PostAsync(path, content, timeout.Token);
            string text = await response.Content.ReadAsStringAsync(timeout.Token);
            Assert.That(
                response.StatusCode == HttpStatusCode.InternalServerError
                    && text.Contains(Thrown, StringComparison.Ordinal),
                Is.False,
                $"{path} {body}: {text}"
            );

            // No message at all is a stream without requests, and so without answers.
            Assert.That(
                text,
                body.Trim().Length == 0 ? Is.Not.Null : Is.Not.Empty,
                $"{(int)response.StatusCode} {path} {body}"
            );
        }
        catch (OperationCanceledException) { }
    }

    private static async Task AssertServesAsync(TestNode node)
    {
        // The calls may have raised an alarm, which refuses puts and no reads.
        await node.Kv.RangeAsync(
            new RangeRequest { Key = ByteString.CopyFromUtf8("a") },
            deadline: DateTime.UtcNow.AddSeconds(60)
        );
        for (int i = 0; i < 1_200 && node.Store.Status.WatchCount > 0; i++)
        {
            await Task.Delay(50);
        }

        Assert.That(node.Store.Status.WatchCount, Is.Zero, "watches of clients that have gone");
    }
}
