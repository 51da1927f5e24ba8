using System.Diagnostics;
using System.Globalization;
using Grpc.Core;
using Grpc.Net.Client;
using Loom.Etcd.Protos;
using Loom.TestSupport;

namespace Loom.TestNodes;

/// <summary>A real etcd with a new, empty store on loopback.</summary>
internal sealed class EtcdProcess : IDisposable
{
    private readonly Process process;
    private readonly string directory;

    private EtcdProcess(Process process, string directory, string endpoint)
    {
        this.process = process;
        this.directory = directory;
        Endpoint = endpoint;
        Channel = GrpcChannel.ForAddress("http://" + endpoint);
    }

    /// <summary>
    /// The options for a test that compares logins. Passwords are hashed cheaply. And each write goes to the database at
    /// once, because etcd 3.5 has refused a right password in one run with its default batches.
    /// </summary>
    public static string[] LoginOptions => ["--bcrypt-cost", "4", "--backend-batch-limit", "1"];

    public string Endpoint { get; }

    public string DataDirectory => directory;

    public GrpcChannel Channel { get; }

    public static Task<EtcdProcess> StartAsync(params string[] options) => StartAsync(EtcdRelease.V34, options);

    public static async Task<EtcdProcess> StartAsync(EtcdRelease release, params string[] options)
    {
        string path = Programs.Require("etcd", release);
        string directory = Directory.CreateTempSubdirectory("loom-etcd-").FullName;
        int client = FreePorts.Take();
        int peer = FreePorts.Take();
        string clientUrl = string.Create(CultureInfo.InvariantCulture, $"http://127.0.0.1:{client}");
        string peerUrl = string.Create(CultureInfo.InvariantCulture, $"http://127.0.0.1:{peer}");
        string[] arguments =
        [
            "--data-dir",
            directory,
            "--listen-client-urls",
            clientUrl,
            "--advertise-client-urls",
            clientUrl,
            "--listen-peer-urls",
            peerUrl,
            "--initial-advertise-peer-urls",
            peerUrl,
            "--initial-cluster",
            "default=" + peerUrl,
            "--logger",
            "zap",
            "--log-outputs",
            "/dev/null",
            .. options,
        ];
        Process process = Process.Start(
            new ProcessStartInfo(path, arguments) { RedirectStandardError = true, RedirectStandardOutput = true }
        )!;
        EtcdProcess etcd = new(process, directory, clientUrl["http://".Length..]);
        await etcd.WaitUntilItServesAsync();
        return etcd;
    }

    public void Dispose()
    {
        Channel.Dispose();
        process.Kill();
        process.WaitForExit();
        process.Dispose();
        Directory.Delete(directory, recursive: true);
    }

    private async Task WaitUntilItServesAsync()
    {
        KV.KVClient kv = new(Channel);
        DateTime end = DateTime.UtcNow.AddSeconds(60);
        while (true)
        {
            try
            {
                await kv.RangeAsync(
                    new RangeRequest { Key = Google.Protobuf.ByteString.CopyFromUtf8("x") },
                    deadline: DateTime.UtcNow.AddSeconds(2)
                );
                return;
            }
            catch (RpcException) when (DateTime.UtcNow < end && !process.HasExited)
            {
                await Task.Delay(50);
            }
        }
    }
}
