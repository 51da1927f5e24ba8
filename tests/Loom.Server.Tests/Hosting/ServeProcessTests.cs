using Google.Protobuf;
using Grpc.Net.Client;
using Loom.Etcd.Protos;
using Loom.TestSupport;

namespace Loom.Server.Tests.Hosting;

/// <summary>
/// Goal: the process behaves as an operator's unit expects: variables, ready line, signals, exit codes, one sentence
/// for each fault.
/// </summary>
[TestFixture]
internal sealed class ServeProcessTests
{
    private static readonly ByteString Key = ByteString.CopyFromUtf8("k");
    private string directory = "";

    /// <summary>A shell without job control starts a background job with SIGINT ignored, and its children inherit that.</summary>
    private static bool InterruptIsIgnored =>
        File.ReadLines("/proc/self/status").FirstOrDefault(l => l.StartsWith("SigIgn:", StringComparison.Ordinal))
            is { } line
        && (Convert.ToUInt64(line["SigIgn:".Length..].Trim(), 16) & 2) != 0;

    [SetUp]
    public void MakeDirectory() => directory = Directory.CreateTempSubdirectory("loom-serve-").FullName;

    [TearDown]
    public void RemoveDirectory() => Directory.Delete(directory, recursive: true);

    /// <summary>Two nodes have each formed a cluster alone. Then both get the list that names the other (rule H7).</summary>
    [Test]
    [Category(Tier.Full)]
    public async Task A_node_whose_listed_members_are_in_another_cluster_does_not_say_ready()
    {
        string[] peers = [$"http://127.0.0.1:{FreePorts.Take()}", $"http://127.0.0.1:{FreePorts.Take()}"];
        string both = $"n0={peers[0]},n1={peers[1]}";
        using WatchedProcess other = Serve(1, $"n1={peers[1]}");
        await other.WaitUntilReadyAsync();
        using (WatchedProcess alone = Serve(0, $"n0={peers[0]}"))
        {
            await alone.WaitUntilReadyAsync();
            await alone.TerminateAsync();
        }

        using WatchedProcess listed = Serve(0, both);
        await Wait.UntilAsync(() => listed.Error.Contains("ready:") || listed.Error.Contains("waiting: "));

        Assert.That(listed.Error, Does.Match("waiting: .*another cluster").And.Not.Contain("ready:"));

        WatchedProcess Serve(int node, string list) =>
            NodeProgram.Serve(
                directory,
                [
                    $"--name=n{node}",
                    $"--data-dir=n{node}",
                    $"--initial-cluster={list}",
                    $"--listen-peer-urls={peers[node]}",
                    $"--listen-client-urls=http://127.0.0.1:{FreePorts.Take()}",
                ]
            );
    }

    /// <summary>The variables of Debian's etcd.service and of a usual /etc/default/etcd.</summary>
    [Test]
    [Category(Tier.Slow)]
    public async Task A_unit_written_for_etcd_starts_and_keeps_its_data()
    {
        string url = $"http://127.0.0.1:{FreePorts.Take()}";
        Dictionary<string, string> environment = new()
        {
            ["DAEMON_ARGS"] = "",
            ["ETCD_NAME"] = "db1",
            ["ETCD_DATA_DIR"] = Path.Combine(directory, "default"),
            ["ETCD_LISTEN_CLIENT_URLS"] = url,
            ["ETCD_ADVERTISE_CLIENT_URLS"] = url,
            ["ETCD_LISTEN_PEER_URLS"] = "http://127.0.0.1:2380",
            ["ETCD_INITIAL_ADVERTISE_PEER_URLS"] = "http://127.0.0.1:2380",
            ["ETCD_INITIAL_CLUSTER"] = "db1=http://127.0.0.1:2380",
            ["ETCD_INITIAL_CLUSTER_STATE"] = "new",
            ["ETCD_INITIAL_CLUSTER_TOKEN"] = "etcd-cluster",
            ["ETCD_SNAPSHOT_COUNT"] = "10000",
            ["ETCD_HEARTBEAT_INTERVAL"] = "100",
            ["ETCD_ELECTION_TIMEOUT"] = "1000",
            ["ETCD_MAX_WALS"] = "5",
            ["ETCD_ENABLE_V2"] = "true",
            ["ETCD_LOG_OUTPUT"] = "stderr",
        };
        long revision;
        using (WatchedProcess serve = NodeProgram.Serve(directory, [], environment))
        {
            await serve.WaitUntilReadyAsync();
            Assert.That(
                serve.Error,
                Does.Contain("warning: ETCD_MAX_WALS has no meaning in Loom and is ignored")
                    .And.Contains("ready: db1 (voter in db1) serves " + url)
            );
            using GrpcChannel channel = GrpcChannel.ForAddress(url);
            revision = (
                await new KV.KVClient(channel).PutAsync(
                    new PutRequest { Key = Key, Value = ByteString.CopyFromUtf8("v") }
                )
            )
                .Header
                .Revision;
            Assert.That(await serve.TerminateAsync(), Is.Zero);
            Assert.That(serve.Error, Does.EndWith("loom: stopped\n"));
        }

        using (WatchedProcess again = NodeProgram.Serve(directory, [], environment))
        {
            await again.WaitUntilReadyAsync();
            using GrpcChannel channel = GrpcChannel.ForAddress(url);
            RangeResponse range = await new KV.KVClient(channel).RangeAsync(new RangeRequest { Key = Key });
            Assert.That((range.Kvs.Single().Value.ToStringUtf8(), range.Header.Revision), Is.EqualTo(("v", revision)));
            if (!InterruptIsIgnored)
            {
                again.Interrupt();
            }

            Assert.That(await (InterruptIsIgnored ? again.TerminateAsync() : again.WaitForExitAsync()), Is.Zero);
        }
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_port_or_directory_in_use_is_one_sentence_with_its_fix()
    {
        string url = $"http://127.0.0.1:{FreePorts.Take()}";
        using WatchedProcess first = NodeProgram.Serve(directory, ["--listen-client-urls", url]);
        await first.WaitUntilReadyAsync();
        using (WatchedProcess port = NodeProgram.Serve(directory, ["--listen-client-urls", url, "--data-dir", "other"]))
        {
            Assert.That(await port.WaitForExitAsync(), Is.EqualTo(1));
            Assert.That(
                port.Error,
                Does.StartWith("error: ").And.Contain(url).And.Contain("in use").And.Contain("\nhint: ")
            );
            Assert.That(
                Directory.Exists(Path.Combine(directory, "other")),
                Is.False,
                "a wrong port must not form a cluster"
            );
        }

        using (WatchedProcess data = NodeProgram.Serve(directory, ["--listen-client-urls", "http://127.0.0.1:0"]))
        {
            Assert.That(await data.WaitForExitAsync(), Is.EqualTo(1));
            Assert.That(data.Error, Does.StartWith("error LOOM1019: ").And.Contains("already in use"));
        }

        first.Kill();
    }

    /// <summary>
    /// A watch of the working directory covers the data directory in it, and each write to the log wakes a thread.
    /// </summary>
    [Test]
    [Category(Tier.Slow)]
    public async Task The_web_host_neither_reads_nor_watches_the_working_directory()
    {
        await File.WriteAllTextAsync(Path.Combine(directory, "appsettings.json"), "no JSON");
        using WatchedProcess serve = NodeProgram.Serve(
            directory,
            ["--listen-client-urls", "http://127.0.0.1:0"],
            new Dictionary<string, string> { ["ASPNETCORE_URLS"] = "http://127.0.0.1:1" }
        );
        await serve.WaitUntilReadyAsync();
        Assert.That(
            Directory.EnumerateFiles($"/proc/{serve.Id}/fdinfo").SelectMany(File.ReadLines),
            Has.None.StartsWith("inotify ")
        );
        serve.Kill();
    }

    /// <summary>
    /// An operator's directory may be open to all, as packages and containers make them. What the node writes into it
    /// is not.
    /// </summary>
    [Test]
    [System.Runtime.Versioning.UnsupportedOSPlatform("windows")]
    [Category(Tier.Slow)]
    public async Task Data_is_for_the_user_of_the_node_alone()
    {
        string data = Directory.CreateDirectory(Path.Combine(directory, "data"), (UnixFileMode)0x1ED).FullName;
        string restored = Directory.CreateDirectory(Path.Combine(directory, "restored"), (UnixFileMode)0x1ED).FullName;
        string endpoint = $"https://127.0.0.1:{FreePorts.Take()}",
            backup = Path.Combine(directory, "backup");
        using WatchedProcess serve = NodeProgram.Serve(
            directory,
            ["--listen-client-urls", endpoint, "--auto-tls", "--data-dir", data]
        );
        await serve.WaitUntilReadyAsync();
        string[] loom = NodeProgram.Command(NodeProgram.Today);
        Interop.Run(loom[0], [.. loom[1..], "put", "a", "1", "--endpoints", endpoint, "--insecure-skip-tls-verify"]);
        Interop.Run(
            loom[0],
            [.. loom[1..], "backup", "save", backup, "--endpoints", endpoint, "--insecure-skip-tls-verify"]
        );
        Interop.Run(loom[0], [.. loom[1..], "backup", "restore", backup, "--data-dir", restored]);
        const UnixFileMode others =
            UnixFileMode.GroupRead | UnixFileMode.GroupWrite | UnixFileMode.OtherRead | UnixFileMode.OtherWrite;
        string[] written =
        [
            backup,
            .. new[] { data, restored }.SelectMany(path =>
                Directory.EnumerateFileSystemEntries(path, "*", SearchOption.AllDirectories)
            ),
        ];
        Assert.That(written, Has.Length.GreaterThan(10));
        Assert.That(written.Where(path => (File.GetUnixFileMode(path) & others) != 0), Is.Empty);
        await serve.TerminateAsync();
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_node_ends_with_its_standard_input_where_asked_to()
    {
        using WatchedProcess serve = NodeProgram.Serve(
            directory,
            ["--listen-client-urls", "http://127.0.0.1:0", "--exit-with-stdin"]
        );
        await serve.WaitUntilReadyAsync();
        serve.CloseInput();
        Assert.That(await serve.WaitForExitAsync(), Is.Zero);
    }

    [TestCase("--nmae x", 2, "error: unknown setting --nmae\nhint: did you mean --name?\n")]
    [TestCase(
        "--initial-cluster-state existing",
        1,
        "error: --initial-cluster-state is existing, but loom-data is empty"
    )]
    public async Task Settings_that_cannot_work_end_the_process(string line, int code, string error)
    {
        using WatchedProcess serve = NodeProgram.Serve(directory, line.Split(' '));
        Assert.That(await serve.WaitForExitAsync(), Is.EqualTo(code));
        Assert.That(serve.Error, Does.StartWith(error));
    }
}
