using Grpc.Net.Client;
using Loom.Etcd.Protos;
using Loom.TestSupport;

namespace Loom.TestNodes;

/// <summary>
/// One member that a test knows as clients do, by its port: a <see cref="TestNode"/>, or the published program where that
/// is tested (<see cref="NodeProgram"/>).
/// </summary>
internal sealed class ServedNode : IAsyncDisposable
{
    private readonly IAsyncDisposable node;

    private ServedNode(IAsyncDisposable node, string endpoint, GrpcChannel channel)
    {
        this.node = node;
        Endpoint = endpoint;
        Channel = channel;
    }

    /// <summary>host:port.</summary>
    public string Endpoint { get; }

    /// <summary>Without TLS.</summary>
    public GrpcChannel Channel { get; }

    public KV.KVClient Kv => new(Channel);

    /// <param name="tls">The certificates of its port; null: cleartext.</param>
    /// <param name="mutual">Clients need a certificate, too.</param>
    public static async Task<ServedNode> StartAsync(CertificateFolder? tls = null, bool mutual = false)
    {
        if (NodeProgram.Published is null)
        {
            TestNode here = await TestNode.StartAsync(
                settings => settings with { Cors = ["*"] },
                new Loom.LoomOptions { PasswordCost = 4 },
                tls?.Port(mutual)
            );
            return new ServedNode(here, here.Endpoint, here.Channel);
        }

        PublishedNode program = await PublishedNode.StartAsync(tls, mutual);
        return new ServedNode(program, program.Endpoint, program.Channel);
    }

    public ValueTask DisposeAsync() => node.DisposeAsync();

    private sealed class PublishedNode(WatchedProcess process, string directory, string url) : IAsyncDisposable
    {
        public string Endpoint { get; } = new Uri(url).Authority;

        public GrpcChannel Channel { get; } =
            GrpcChannel.ForAddress(url, new GrpcChannelOptions { MaxReceiveMessageSize = null });

        public static async Task<PublishedNode> StartAsync(CertificateFolder? tls, bool mutual)
        {
            string directory = Directory.CreateTempSubdirectory("loom-published-").FullName;
            string url = $"{(tls is null ? "http" : "https")}://127.0.0.1:{FreePorts.Take()}";
            string[] certificates = tls is null
                ? []
                : ["--cert-file", tls["server.crt"], "--key-file", tls["server.key"]];
            string[] ofClients = mutual ? ["--client-cert-auth", "--trusted-ca-file", tls!["ca.crt"]] : [];
            WatchedProcess process = NodeProgram.Serve(
                directory,
                [
                    "--listen-client-urls",
                    url,
                    "--advertise-client-urls",
                    url,
                    "--bcrypt-cost",
                    "4",
                    "--cors",
                    "*",
                    .. certificates,
                    .. ofClients,
                ]
            );
            await process.WaitUntilReadyAsync();
            return new PublishedNode(process, directory, url);
        }

        public ValueTask DisposeAsync()
        {
            Channel.Dispose();
            process.Dispose();
            Directory.Delete(directory, recursive: true);
            return ValueTask.CompletedTask;
        }
    }
}
