using System.Net;
using System.Net.Sockets;
using Google.Protobuf;
using Grpc.Net.Client;
using Loom.Etcd.Protos;
using Loom.TestSupport;

namespace Loom.Server.Tests.Hosting;

/// <summary>
/// Goal: a node without a free file descriptor would end at its next garbage collection, so it never gets there.
/// </summary>
[TestFixture]
internal sealed class OpenFilesTests
{
    private const int Limit = 1024;

    private string directory = "";

    [SetUp]
    public void MakeDirectory() => directory = Directory.CreateTempSubdirectory("loom-files-").FullName;

    [TearDown]
    public void RemoveDirectory() => Directory.Delete(directory, recursive: true);

    /// <summary>
    /// Method: one machine opens more connections than the process may hold, silent ones or such that have made a
    /// request; then another machine writes values that make the runtime collect.
    /// </summary>
    [TestCase(false)]
    [TestCase(true, Category = Tier.Slow)]
    [Category(Tier.Slow)]
    public async Task More_connections_than_files_do_not_end_the_node(bool silent)
    {
        int port = FreePorts.Take();
        using WatchedProcess serve = NodeProgram.Serve(
            directory,
            ["--listen-client-urls", $"http://127.0.0.1:{port}"],
            openFiles: Limit
        );
        await serve.WaitUntilReadyAsync();
        Assert.That(serve.Error, Does.Contain($"may open {Limit} files"));
        List<Socket> held = [];
        try
        {
            for (int i = 0; i < Limit + 100; i++)
            {
                held.Add(await ConnectAsync(port, silent));
            }

            using GrpcChannel channel = GrpcChannel.ForAddress($"http://127.0.0.1:{port}");
            KV.KVClient kv = new(channel);
            for (int i = 0; i < 100; i++)
            {
                await kv.PutAsync(
                    new PutRequest
                    {
                        Key = ByteString.CopyFromUtf8("a"),
                        Value = ByteString.CopyFrom(new byte[200_000]),
                    },
                    deadline: DateTime.UtcNow.AddSeconds(60)
                );
            }

            // Silent ones make place for each other, and are refused only when they come faster than they can be
            // closed.
            Assert.That(serve.Error, silent ? Is.Not.Empty : Does.Contain("Refused a client at 127.0.0.2"));
        }
        finally
        {
            held.ForEach(socket => socket.Dispose());
        }

        Assert.That(await serve.TerminateAsync(), Is.Zero);
    }

    /// <summary>From an address of its own, which stands for another machine.</summary>
    private static async Task<Socket> ConnectAsync(int port, bool silent)
    {
        Socket socket = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        socket.Bind(new IPEndPoint(IPAddress.Parse("127.0.0.2"), 0));
        await socket.ConnectAsync(IPAddress.Loopback, port);
        if (!silent)
        {
            try
            {
                await socket.SendAsync("GET /version HTTP/1.1\r\nHost: x\r\n\r\n"u8.ToArray());
            }
            catch (SocketException)
            {
                // Refused already.
            }
        }

        return socket;
    }
}
