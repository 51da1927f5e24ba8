using Grpc.Net.Client;
using Loom.Server.Cli.Client;
using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.AspNetCore.Tests.Clients;

/// <summary>
/// Goal: Debian's Python clients work as they do on etcd. Method: a script of each does what its users do, and checks
/// every response.
/// </summary>
[TestFixture]
internal sealed class PythonClientTests
{
    [TestCase(false, Category = Tier.Full)]
    [TestCase(true)]
    [Category(Tier.Slow)]
    public async Task Python_etcd3_does_all_that_it_can(bool mutualTls)
    {
        string python = Interop.RequirePython("etcd3", "python3-etcd3");
        using CertificateFolder folder = new();
        await using InProcessCluster<ServeRun> cluster = ServeKind.NewThree(clientTls: mutualTls);
        await cluster.StartAllWithAsync(
            mutualTls
                ?
                [
                    "--cert-file",
                    folder["server.crt"],
                    "--key-file",
                    folder["server.key"],
                    "--client-cert-auth",
                    "--trusted-ca-file",
                    folder["ca.crt"],
                ]
                : []
        );
        string[] secure = mutualTls ? [folder["ca.crt"], folder["client.crt"], folder["client.key"]] : [];
        Assert.That(Run(python, "python_etcd3.py", cluster.Endpoint(1), secure), Does.EndWith("done\n"));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task Python_etcd3_logs_in()
    {
        string python = Interop.RequirePython("etcd3", "python3-etcd3");
        using CertificateFolder folder = new();
        await using ServedNode node = await ServedNode.StartAsync(folder);
        using SocketsHttpHandler handler = new()
        {
            SslOptions = ClientTls.Of(folder["ca.crt"], "", "", skipVerify: false).Handshakes.With("127.0.0.1"),
        };
        using GrpcChannel channel = GrpcChannel.ForAddress("https://" + node.Endpoint, new() { HttpHandler = handler });
        await KnownUsers.EnableAsync(channel);
        Assert.That(
            Run(python, "python_etcd3_user.py", node.Endpoint, KnownUsers.Name, KnownUsers.Password, folder["ca.crt"]),
            Does.EndWith("done\n")
        );
    }

    [Test]
    [Category(Tier.Full)]
    public async Task Tooz_coordinates_over_etcd3()
    {
        string python = Interop.RequirePython("tooz.drivers.etcd3", "python3-tooz");
        await using ServedNode node = await ServedNode.StartAsync();
        Assert.That(Run(python, "tooz_etcd3.py", node.Endpoint), Does.EndWith("done\n"));
    }

    private static string Run(string python, string script, string endpoint, params string[] more)
    {
        string[] parts = endpoint.Split(':');
        return Interop.Run(
            python,
            ["-W", "ignore", Path.Combine(AppContext.BaseDirectory, "Clients", script), parts[0], parts[1], .. more]
        );
    }
}
