using System.Net.Sockets;
using System.Text;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Loom.Etcd.Protos;
using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.Server.Tests.Hostile;

/// <summary>
/// Clients that open and go, say half of something, say nothing, or do not read: they delay nobody, and nothing of them
/// stays.
/// </summary>
[TestFixture]
internal sealed class HostileConnectionsTests
{
    private const int Many = 2_000;

    [Test]
    [Category(Tier.Slow)]
    public async Task Streams_that_are_opened_and_abandoned_leave_nothing()
    {
        await using TestNode node = await TestNode.StartAsync();
        Watch.WatchClient abandoned = new(node.Channel);
        Lease.LeaseClient leases = new(node.Channel);
        for (int i = 0; i < Many; i += 100)
        {
            await Task.WhenAll(
                Enumerable
                    .Range(i, 100)
                    .Select(async n =>
                    {
                        using AsyncDuplexStreamingCall<WatchRequest, WatchResponse> watch = abandoned.Watch();
                        using AsyncDuplexStreamingCall<LeaseKeepAliveRequest, LeaseKeepAliveResponse> renewal =
                            leases.LeaseKeepAlive();
                        await watch.RequestStream.WriteAsync(
                            new WatchRequest
                            {
                                CreateRequest = new WatchCreateRequest { Key = ByteString.CopyFromUtf8("k" + n) },
                            }
                        );
                        await renewal.RequestStream.WriteAsync(new LeaseKeepAliveRequest { ID = n });

                        // Half of them go before they are answered.
                        if (n % 2 == 0)
                        {
                            await watch.ResponseStream.MoveNext(CancellationToken.None);
                        }
                    })
            );
        }

        await Wait.UntilAsync(() => node.Store.Status.WatchCount == 0);
        await ServesAsync(node);
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task Half_open_connections_delay_nobody()
    {
        await using TestNode node = await TestNode.StartAsync();
        string[] beginnings =
        [
            "",
            "P",
            "PRI * HTTP/2.0\r\n",
            "POST /v3/kv/range HTTP/1.1\r\nHost: x\r\nContent-Length: 1000000\r\n\r\n{",
            "GET /health HTTP/1.1\r\nX-Slow: ",
            "\u0016\u0003\u0001",
            "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0",
        ];
        List<TcpClient> clients = [];
        for (int i = 0; i < 700; i++)
        {
            TcpClient client = new();
            await client.ConnectAsync(
                "127.0.0.1",
                int.Parse(node.Endpoint.Split(':')[1], System.Globalization.CultureInfo.InvariantCulture)
            );
            await client.GetStream().WriteAsync(Encoding.Latin1.GetBytes(beginnings[i % beginnings.Length]));
            clients.Add(client);
        }

        await ServesAsync(node);
        using (GrpcChannel fresh = GrpcChannel.ForAddress("http://" + node.Endpoint))
        {
            await new KV.KVClient(fresh).PutAsync(
                new PutRequest { Key = ByteString.CopyFromUtf8("a") },
                deadline: DateTime.UtcNow.AddSeconds(60)
            );
        }

        clients.ForEach(client => client.Dispose());
        await ServesAsync(node);
    }

    /// <summary>
    /// A watcher that never reads: its events wait in bounded buffers and in the history, and writers do not notice.
    /// </summary>
    [Test]
    [Category(Tier.Slow)]
    public async Task A_client_that_does_not_read_holds_up_nobody()
    {
        await using TestNode node = await TestNode.StartAsync();
        using GrpcChannel own = GrpcChannel.ForAddress("http://" + node.Endpoint);
        using AsyncDuplexStreamingCall<WatchRequest, WatchResponse> deaf = new Watch.WatchClient(own).Watch();
        await deaf.RequestStream.WriteAsync(
            new WatchRequest { CreateRequest = new WatchCreateRequest { Key = ByteString.CopyFromUtf8("k") } }
        );
        await deaf.ResponseStream.MoveNext(CancellationToken.None);
        ByteString value = ByteString.CopyFrom(new byte[100_000]);
        long revision = 0;
        for (int i = 0; i < 300; i++)
        {
            revision = (
                await node.Kv.PutAsync(
                    new PutRequest { Key = ByteString.CopyFromUtf8("k"), Value = value },
                    deadline: DateTime.UtcNow.AddSeconds(60)
                )
            )
                .Header
                .Revision;
        }

        // When it reads at last, nothing is missing.
        long last = 1;
        while (last < revision && await deaf.ResponseStream.MoveNext(CancellationToken.None))
        {
            foreach (Event change in deaf.ResponseStream.Current.Events)
            {
                Assert.That(change.Kv.ModRevision, Is.EqualTo(++last));
            }
        }
    }

    /// <summary>
    /// Clients of Go and Node close a connection while streams are open on it. One that is reset is an error to some of
    /// them.
    /// </summary>
    [Test]
    public async Task A_client_that_closes_with_an_open_stream_gets_an_orderly_end()
    {
        await using TestNode node = await TestNode.StartAsync();
        using RawHttp2 client = await RawHttp2.ConnectAsync(node.Endpoint);
        await client.OpenCallAsync("/etcdserverpb.Watch/Watch");
        await Task.Delay(200);
        await client.CloseAsync();
        await Wait.UntilAsync(() => node.Server.Connections.Open == 0);
    }

    /// <summary>
    /// Method: over gRPC a watch whose client opens no window for its events, over HTTP a large response of which no byte
    /// is read. Both end, and a quiet watch lives on.
    /// </summary>
    [Test]
    [Category(Tier.Slow)]
    public async Task An_answer_of_which_nothing_is_taken_ends()
    {
        await using TestNode node = await TestNode.StartAsync(settings =>
            settings with
            {
                Limits = settings.Limits with { ResponseTimeout = TimeSpan.FromSeconds(2) },
            }
        );
        using GrpcChannel quietChannel = GrpcChannel.ForAddress("http://" + node.Endpoint),
            deafChannel = GrpcChannel.ForAddress("http://" + node.Endpoint);
        using AsyncDuplexStreamingCall<WatchRequest, WatchResponse> quiet = await WatchAsync(quietChannel, "quiet"),
            deaf = await WatchAsync(deafChannel, "k");
        ByteString value = ByteString.CopyFrom(new byte[1_000_000]);
        for (int i = 0; i < 60; i++)
        {
            await node.Kv.PutAsync(
                new PutRequest { Key = ByteString.CopyFromUtf8($"k{i}"), Value = value },
                deadline: DateTime.UtcNow.AddSeconds(60)
            );
        }

        using TcpClient reader = new() { ReceiveBufferSize = 4096 };
        await reader.ConnectAsync(System.Net.IPEndPoint.Parse(node.Endpoint));
        string body = """{"key":"aw==","range_end":"bA=="}""";
        await reader
            .GetStream()
            .WriteAsync(
                Encoding.ASCII.GetBytes(
                    $"POST /v3/kv/range HTTP/1.1\r\nHost: x\r\nContent-Length: {body.Length}\r\n\r\n{body}"
                )
            );

        // Over HTTP/2 only the stream ends. What is left are the connections of both watches and of the node's own
        // client.
        await Wait.UntilAsync(() => node.Server.Connections.Open == 3 && node.Store.Status.WatchCount == 1);
        await node.Kv.PutAsync(new PutRequest { Key = ByteString.CopyFromUtf8("quiet") });
        Assert.That(await quiet.ResponseStream.MoveNext(CancellationToken.None));
        Assert.That(quiet.ResponseStream.Current.Events, Has.Count.EqualTo(1));
    }

    /// <summary>
    /// Other calls go on over the same connection, so neither the kernel nor the server's lowest data rate sees that
    /// one response stands still.
    /// </summary>
    [Test]
    [Category(Tier.Slow)]
    public async Task An_answer_that_stands_still_ends_beside_others_that_do_not()
    {
        await using TestNode node = await TestNode.StartAsync(settings =>
            settings with
            {
                Limits = settings.Limits with { ResponseTimeout = TimeSpan.FromSeconds(2) },
            }
        );
        await node.Kv.PutAsync(
            new PutRequest { Key = ByteString.CopyFromUtf8("k"), Value = ByteString.CopyFrom(new byte[1_500_000]) }
        );
        using RawHttp2 client = await RawHttp2.ConnectAsync(node.Endpoint);
        await client.OpenWindowAsync(1 << 30);
        int still = await client.CallAsync(
            "/etcdserverpb.KV/Range",
            new RangeRequest { Key = ByteString.CopyFromUtf8("k") }.ToByteArray()
        );
        Task<string> end = client.EndOfAsync(still);
        await Wait.UntilAsync(async () =>
        {
            await client.GetVersionAsync("x");
            await Task.Delay(100);
            return end.IsCompleted;
        });
        Assert.That(await end, Does.StartWith("reset"));
    }

    [Test]
    public async Task What_is_too_large_is_refused_before_it_is_held()
    {
        await using TestNode node = await TestNode.StartAsync();
        ByteString large = ByteString.CopyFrom(new byte[3 << 20]);
        RpcException refused = (
            await Assert.ThrowsAsync<RpcException>(async () =>
                await node.Kv.PutAsync(new PutRequest { Key = ByteString.CopyFromUtf8("a"), Value = large })
            )
        )!;
        Assert.That(refused.StatusCode, Is.EqualTo(StatusCode.ResourceExhausted));
        await ServesAsync(node);
    }

    private static async Task ServesAsync(TestNode node) =>
        await node.Kv.RangeAsync(
            new RangeRequest { Key = ByteString.CopyFromUtf8("a") },
            deadline: DateTime.UtcNow.AddSeconds(60)
        );

    /// <summary>A watch of a key, or of all keys that begin so.</summary>
    private static async Task<AsyncDuplexStreamingCall<WatchRequest, WatchResponse>> WatchAsync(
        GrpcChannel channel,
        string prefix
    )
    {
        AsyncDuplexStreamingCall<WatchRequest, WatchResponse> watch = new Watch.WatchClient(channel).Watch();
        ByteString end = ByteString.CopyFromUtf8(prefix[..^1] + (char)(prefix[^1] + 1));
        await watch.RequestStream.WriteAsync(
            new WatchRequest
            {
                CreateRequest = new WatchCreateRequest { Key = ByteString.CopyFromUtf8(prefix), RangeEnd = end },
            }
        );
        Assert.That(await watch.ResponseStream.MoveNext(CancellationToken.None));
        return watch;
    }
}
