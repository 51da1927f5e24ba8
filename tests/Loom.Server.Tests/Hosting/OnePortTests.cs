using System.Net;
using System.Net.Sockets;
using System.Text;
using Google.Protobuf;
using Loom.Core.Options;
using Loom.Etcd.Protos;
using Loom.Server.Hosting;
using Loom.TestNodes;
using Loom.TestSupport;
using Microsoft.Extensions.Logging.Abstractions;

namespace Loom.Server.Tests.Hosting;

/// <summary>
/// Goal: gRPC over h2c and HTTP/1.1 live on one port, and a connection that says nothing costs only its time-out.
/// </summary>
[TestFixture]
internal sealed class OnePortTests
{
    [Test]
    [Category(Tier.Slow)]
    public async Task Both_protocols_are_served_beside_silent_connections()
    {
        await using TestNode node = await TestNode.StartAsync();
        IPEndPoint address = IPEndPoint.Parse(node.Endpoint);
        List<TcpClient> silent = new();
        for (int i = 0; i < 200; i++)
        {
            TcpClient client = new();
            await client.ConnectAsync(address);
            silent.Add(client);
        }

        using HttpClient http = new() { BaseAddress = new Uri("http://" + node.Endpoint) };
        for (int i = 0; i < 20; i++)
        {
            PutResponse put = await node.Kv.PutAsync(
                new PutRequest { Key = ByteString.CopyFromUtf8("k"), Value = ByteString.CopyFromUtf8($"{i}") }
            );
            Assert.That(put.Header.Revision, Is.EqualTo(i + 2));
            Assert.That(await http.GetStringAsync("/version"), Does.Contain("\"etcdserver\":\"3.5."));
        }

        foreach (TcpClient client in silent)
        {
            client.Dispose();
        }
    }

    /// <summary>
    /// POST and PUT begin with the same byte as the preface, and a slow sender may give one byte at a time.
    /// </summary>
    [Test]
    public async Task A_request_may_come_byte_by_byte([Values("GET", "PUT", "POST")] string method)
    {
        await using TestNode node = await TestNode.StartAsync();
        using TcpClient client = new() { NoDelay = true };
        await client.ConnectAsync(IPEndPoint.Parse(node.Endpoint));
        NetworkStream stream = client.GetStream();
        foreach (
            byte b in Encoding.ASCII.GetBytes(
                $"{method} /version HTTP/1.1\r\nHost: x\r\nContent-Length: 0\r\nConnection: close\r\n\r\n"
            )
        )
        {
            await stream.WriteAsync(new[] { b });
        }

        string response = await new StreamReader(stream).ReadToEndAsync();
        Assert.That(response, Does.StartWith(method == "GET" ? "HTTP/1.1 200" : "HTTP/1.1 405"));
    }

    [Test]
    public async Task A_silent_connection_is_closed_after_its_time_out()
    {
        ClientConnections connections = new(new ConnectionBudget(null, () => 0), NullLogger.Instance);
        OnePort port = new(connections, TimeSpan.FromMilliseconds(100));
        System.IO.Pipelines.Pipe pipe = new();
        await using Microsoft.AspNetCore.Connections.DefaultConnectionContext connection = new("x")
        {
            Transport = new Duplex(pipe.Reader, pipe.Writer),
        };
        bool served = false;
        await port.RunAsync(
                _ =>
                {
                    served = true;
                    return Task.CompletedTask;
                },
                connection
            )
            .WaitAsync(TimeSpan.FromSeconds(60));
        Assert.That((served, connections.Unfinished), Is.EqualTo((false, 0)));
    }

    /// <summary>
    /// Method: more silent connections of one machine than may be silent; then a new client of the same machine must be
    /// served at once, and the oldest silent one must be closed.
    /// </summary>
    [Test]
    [Category(Tier.Slow)]
    public async Task Silent_connections_keep_nobody_out()
    {
        await using TestNode node = await TestNode.StartAsync();
        IPEndPoint address = IPEndPoint.Parse(node.Endpoint);
        List<TcpClient> silent = new();
        try
        {
            for (int i = 0; i < ClientConnections.MaxUnfinished + 200; i++)
            {
                TcpClient client = new();
                await client.ConnectAsync(address);
                silent.Add(client);
            }

            Assert.That(
                () => node.Server.Connections.Open,
                Is.EqualTo(ClientConnections.MaxUnfinished).After(60_000, 20)
            );
            using HttpClient http = new()
            {
                BaseAddress = new Uri("http://" + node.Endpoint),
                Timeout = TimeSpan.FromMinutes(1),
            };
            Assert.That(await http.GetStringAsync("/version"), Does.Contain("etcdserver"));
            using CancellationTokenSource time = new(TimeSpan.FromSeconds(60));
            Assert.That(await ReadAsync(silent[0], time.Token), Is.Zero, "the oldest is closed");
        }
        finally
        {
            silent.ForEach(client => client.Dispose());
        }
    }

    [Test]
    public async Task More_streams_than_Kestrel_s_default_fit_into_a_connection()
    {
        await using TestNode node = await TestNode.StartAsync();
        Task<RangeResponse>[] calls =
        [
            .. Enumerable
                .Range(0, 500)
                .Select(_ => node.Kv.RangeAsync(new RangeRequest { Key = ByteString.CopyFromUtf8("k") }).ResponseAsync),
        ];
        await Task.WhenAll(calls).WaitAsync(TimeSpan.FromSeconds(60));
    }

    [Test]
    public async Task A_port_in_use_is_an_error_with_its_fix()
    {
        await using TestNode node = await TestNode.StartAsync();
        ConfigurationException exception = (
            await Assert.ThrowsAsync<ConfigurationException>(async () =>
                await TestNode.StartAsync(s => s with { ListenClientUrls = ["http://" + node.Endpoint] })
            )
        )!;
        Assert.That(exception.Message, Does.Contain("in use"));
        Assert.That(exception.Fix, Does.Contain("--listen-client-urls"));
    }

    /// <summary>0: the connection is closed, in whatever way.</summary>
    private static async Task<int> ReadAsync(TcpClient client, CancellationToken cancellationToken)
    {
        try
        {
            return await client.GetStream().ReadAsync(new byte[1], cancellationToken);
        }
        catch (IOException)
        {
            return 0;
        }
    }

    private sealed record Duplex(System.IO.Pipelines.PipeReader Input, System.IO.Pipelines.PipeWriter Output)
        : System.IO.Pipelines.IDuplexPipe;
}
