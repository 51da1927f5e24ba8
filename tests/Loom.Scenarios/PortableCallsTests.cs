using Google.Protobuf;
using Grpc.Core;
using Loom.Etcd.Protos;
using Loom.Scenarios.Processes;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Scenarios;

/// <summary>
/// Real processes in which every call that only Linux has would throw: they go the ways that they go on Windows
/// (docs/embed/windows-and-macos.md).
/// </summary>
[Category(Tier.Slow)]
public sealed class PortableCallsTests
{
    private const string Warning = "for development only. Run production on Linux";
    private static readonly Dictionary<string, string> Portable = new() { ["LOOM_PORTABLE_CALLS"] = "1" };

    private string root = "";
    private int written;

    [SetUp]
    public void CreateRoot()
    {
        root = Directory.CreateTempSubdirectory("loom-portable-").FullName;
        written = 0;
    }

    [TearDown]
    public void DeleteRoot() => Directory.Delete(root, recursive: true);

    [TestCase(true)]
    [TestCase(false)]
    [Category(Tier.Full)]
    public async Task Three_members_keep_every_write_through_kills_and_restarts(bool withTls)
    {
        using ProcessCluster cluster = await StartAsync(withTls);
        await WriteAsync(cluster, cluster.Members[0]);

        MemberProcess leader = await cluster.LeaderAsync();
        leader.Kill();
        await WriteAsync(cluster, cluster.Members.First(node => node != leader));
        cluster.Start(leader);
        await WriteAsync(cluster, leader);

        // One ends in order, with a checkpoint. The others are killed.
        Assert.That(await leader.TerminateAsync(), Is.Zero, cluster.Outputs());
        cluster.KillAll();
        foreach (MemberProcess node in cluster.Members)
        {
            cluster.Start(node);
        }

        await WriteAsync(cluster, leader);
        await CheckAsync(cluster);
    }

    [Test]
    public async Task A_directory_is_locked_and_a_damaged_one_is_put_aside()
    {
        using ProcessCluster cluster = await StartAsync(withTls: false);
        await WriteAsync(cluster, cluster.Members[0]);
        MemberProcess victim = cluster.Members[2];
        using (MemberProcess second = new(root, $"{victim.Name}@{victim.Datacenter}"))
        {
            (second.Environment, second.PeerUrl) = (Portable, victim.PeerUrl);
            cluster.Start(second);
            await second.WaitUntilSaysAsync("already in use");
            Assert.That(second.Tail().Split(Warning), Has.Length.EqualTo(2), "one line at the start");
        }

        victim.Kill();
        File.Delete(Path.Combine(victim.DataDirectory, "raft", "synced"));
        cluster.Start(victim);
        await WriteAsync(cluster, victim);
        Assert.That(Directory.Exists(victim.DataDirectory + ".damaged-1"), cluster.Outputs());
        await CheckAsync(cluster);

        using HttpClient http = new(new SocketsHttpHandler { UseProxy = false });
        string metrics = await http.GetStringAsync(new Uri(victim.ClientUrl + "/metrics"));
        Assert.That(metrics, Does.Contain("process_threads").And.Not.Contain("process_open_fds"), "/proc is not read");
    }

    private Task<ProcessCluster> StartAsync(bool withTls)
    {
        ProcessCluster cluster = Clusters.NewThree(root);
        foreach (MemberProcess node in cluster.Members)
        {
            node.Environment = Portable;
            if (withTls)
            {
                node.PeerUrl = node.PeerUrl.Replace("http:", "https:", StringComparison.Ordinal);
                node.Options = ["--peer-auto-tls"];
            }
        }

        return cluster.ServeAsync();
    }

    /// <summary>Each put has a key of its own, so it may be repeated.</summary>
    private async Task WriteAsync(ProcessCluster cluster, MemberProcess through)
    {
        for (int end = written + 40; written < end; written++)
        {
            PutRequest put = new() { Key = ByteString.CopyFromUtf8($"k{written:d4}"), Value = ValueOf(written) };
            await UntilAsync(cluster, async () =>
                await through.Kv().PutAsync(put, deadline: DateTime.UtcNow.AddSeconds(10)) is not null
            );
        }
    }

    private async Task CheckAsync(ProcessCluster cluster)
    {
        RangeRequest all = new() { Key = ByteString.CopyFromUtf8("k"), RangeEnd = ByteString.CopyFromUtf8("l") };
        foreach (MemberProcess node in cluster.Members)
        {
            RangeResponse? found = null;
            await UntilAsync(cluster, async () =>
                (found = await node.Kv().RangeAsync(all, deadline: DateTime.UtcNow.AddSeconds(30))) is not null
            );
            Assert.That(
                found!.Kvs.Select(pair => pair.Value).SequenceEqual(Enumerable.Range(0, written).Select(ValueOf)),
                $"{node.Name} holds {found.Count} of {written}"
            );
            Assert.That(node.Tail(), Does.Not.Contain("which this system does not offer"));
        }
    }

    private static ByteString ValueOf(int number) => ByteString.CopyFrom([.. Enumerable.Repeat((byte)number, 30_000)]);

    private static Task UntilAsync(ProcessCluster cluster, Func<Task<bool>> holds) =>
        cluster.UntilAsync(async () =>
        {
            try
            {
                return await holds();
            }
            catch (RpcException)
            {
                // The member starts, or the cluster elects.
                return false;
            }
        });
}
