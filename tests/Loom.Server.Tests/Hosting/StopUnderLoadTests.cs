using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Loom.Etcd.Protos;
using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.Server.Tests.Hosting;

/// <summary>
/// A node that is stopped in an orderly way answers every call that it took, and clients know of every other one that it
/// was not taken. So they send it to another member, and no write fails. The node gives clients half a second to close
/// their connections, which tests beside this one could take from them.
/// </summary>
[TestFixture, NonParallelizable]
internal sealed class StopUnderLoadTests
{
    private const int Connections = 8;
    private const int CallsOnEach = 8;

    [Test]
    [Category(Tier.Slow)]
    public async Task No_write_is_left_without_an_answer_or_a_clear_refusal([Range(1, 5)] int round, [Values] bool tls)
    {
        _ = round;
        using CertificateFolder certificates = new();
        using X509Certificate2 authority = X509CertificateLoader.LoadCertificateFromFile(certificates["ca.crt"]);
        await using TestNode node = await TestNode.StartAsync(tls: tls ? certificates.Port(mutual: false) : null);
        int answered = 0;
        Task<RpcException>[] writers =
        [
            .. Enumerable
                .Range(0, Connections)
                .Select(_ => Open(node.Server.Addresses.Bound[0], authority))
                .SelectMany(channel => Enumerable.Repeat(new KV.KVClient(channel), CallsOnEach))
                .Select(client => Task.Run(() => WriteAsync(client))),
        ];
        Assert.That(() => Volatile.Read(ref answered), Is.GreaterThan(1000).After(60_000, 1));
        await node.StopPortAsync();

        RpcException[] ends = await Task.WhenAll(writers).WaitAsync(TimeSpan.FromMinutes(1));
        Assert.That(
            ends.Where(end => !WasNotTaken(end)).Select(end => end.Status.ToString()).Distinct(),
            Is.Empty,
            "what became of these writes is not known"
        );

        async Task<RpcException> WriteAsync(KV.KVClient client)
        {
            PutRequest put = new() { Key = ByteString.CopyFromUtf8("k") };
            while (true)
            {
                try
                {
                    await client.PutAsync(put);
                    Interlocked.Increment(ref answered);
                }
                catch (RpcException exception)
                {
                    return exception;
                }
            }
        }
    }

    private static GrpcChannel Open(string address, X509Certificate2 authority)
    {
        SocketsHttpHandler handler = new();
        handler.SslOptions.CertificateChainPolicy = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            CustomTrustStore = { authority },
            RevocationMode = X509RevocationMode.NoCheck,
        };
        return GrpcChannel.ForAddress(
            address,
            new GrpcChannelOptions { HttpHandler = handler, DisposeHttpClient = true }
        );
    }

    private static bool WasNotTaken(RpcException exception) =>
        exception.Status.DebugException
            is SocketException
                or HttpRequestException
                {
                    HttpRequestError: HttpRequestError.ConnectionError or HttpRequestError.SecureConnectionError
                };
}
