using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Loom.Etcd.Protos;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Scenarios.Importing;

/// <summary>What the tests of <c>loom import</c> ask of etcd and of Loom alike.</summary>
internal static class ImportCalls
{
    public const long Lease = 0x1234;

    private static readonly ByteString Least = ByteString.CopyFrom(0);

    public static string[] Arguments(ProcessCluster cluster, params string[] more) =>
        [
            "import",
            "--endpoints",
            string.Join(',', cluster.Members.Select(one => one.Endpoint)),
            "--timeout",
            "60s",
            .. more,
        ];

    public static Task<CommandRun> ImportAsync(this ProcessCluster cluster, params string[] more) =>
        CommandRun.OfAsync(Arguments(cluster, more));

    /// <summary>Ends at the switch.</summary>
    public static Task<CommandRun> SwitchAsync(this ProcessCluster cluster, string etcd) =>
        cluster.ImportAsync("--from", etcd, "--switch", "--no-wait");

    /// <summary>Returns when it has copied the snapshot.</summary>
    public static async Task<WatchedProcess> FollowAsync(
        this ProcessCluster cluster,
        string etcd,
        Dictionary<string, string>? environment = null
    )
    {
        WatchedProcess follower = new();
        follower.Start(
            NodeProgram.StartInfo(
                NodeProgram.Command(NodeProgram.Today, Arguments(cluster, "--from", etcd)),
                environment: environment
            )
        );
        await follower.WaitUntilSaysAsync("following etcd");
        return follower;
    }

    public static async Task<long> PutAsync(this GrpcChannel store, string key, string value = "v", long lease = 0) => (
            await new KV.KVClient(store).PutAsync(
                new PutRequest
                {
                    Key = ByteString.CopyFromUtf8(key),
                    Value = ByteString.CopyFromUtf8(value),
                    Lease = lease,
                }
            )
        ).Header.Revision;

    public static async Task<long> DeleteAsync(this GrpcChannel store, string prefix) =>
        (
            await new KV.KVClient(store).DeleteRangeAsync(
                new DeleteRangeRequest
                {
                    Key = ByteString.CopyFromUtf8(prefix),
                    RangeEnd = ByteString.CopyFromUtf8(prefix + "~"),
                }
            )
        )
            .Header
            .Revision;

    public static async Task CompactAsync(this GrpcChannel store, long revision) =>
        await new KV.KVClient(store).CompactAsync(new CompactionRequest { Revision = revision, Physical = true });

    /// <summary>Versions, deletes, a lease that lives and one that has ended, a large value, and a compaction at a delete.</summary>
    /// <returns>The compacted revision.</returns>
    public static async Task<long> FillAsync(this GrpcChannel store)
    {
        Lease.LeaseClient leases = new(store);
        await leases.LeaseGrantAsync(new LeaseGrantRequest { ID = Lease, TTL = 3600 });
        await leases.LeaseGrantAsync(new LeaseGrantRequest { ID = 7, TTL = 3600 });
        await Task.WhenAll(
            Enumerable.Range(0, 300).Select(i => store.PutAsync($"k/{i % 120:000}", new string('x', i)))
        );
        await store.PutAsync("held", lease: Lease);
        long compacted = await store.DeleteAsync("k/01");
        await store.PutAsync("ended", lease: 7);
        await store.PutAsync("large", new string('y', 1_400_000));
        await Task.WhenAll(Enumerable.Range(0, 30).Select(i => store.PutAsync($"k/{i:000}")));
        await leases.LeaseRevokeAsync(new LeaseRevokeRequest { ID = 7 });
        await store.DeleteAsync("k/10");
        await store.CompactAsync(compacted);
        return compacted;
    }

    public static async Task<RangeResponse> AllAsync(this GrpcChannel store, long revision = 0) =>
        await new KV.KVClient(store).RangeAsync(
            new RangeRequest
            {
                Key = Least,
                RangeEnd = Least,
                Revision = revision,
            }
        );

    /// <summary>The events of a watch from one revision through another.</summary>
    public static async Task<List<Event>> EventsAsync(this GrpcChannel store, long from, long through)
    {
        using AsyncDuplexStreamingCall<WatchRequest, WatchResponse> call = new Watch.WatchClient(store).Watch(
            deadline: DateTime.UtcNow + Wait.Timeout
        );
        await call.RequestStream.WriteAsync(
            new()
            {
                CreateRequest = new()
                {
                    Key = Least,
                    RangeEnd = Least,
                    StartRevision = from,
                    PrevKv = true,
                },
            }
        );
        List<Event> events = [];
        while (
            (events.Count == 0 || events[^1].Kv.ModRevision < through) && await call.ResponseStream.MoveNext(default)
        )
        {
            Assert.That(call.ResponseStream.Current.Canceled, Is.False);
            events.AddRange(call.ResponseStream.Current.Events);
        }

        return [.. events.Where(change => change.Kv.ModRevision <= through)];
    }

    /// <summary>Each member has etcd's pairs, its hash, and its history above a revision.</summary>
    public static async Task AssertEqualAsync(this ProcessCluster cluster, EtcdProcess etcd, long compacted)
    {
        RangeResponse all = await etcd.Channel.AllAsync();
        long last = all.Header.Revision;
        foreach (GrpcChannel loom in cluster.Members.Select(member => member.Channel))
        {
            Assert.That((await loom.AllAsync(last)).Kvs, Is.EqualTo(all.Kvs));
            Assert.That((await loom.AllAsync(compacted)).Kvs, Is.EqualTo((await etcd.Channel.AllAsync(compacted)).Kvs));
            Assert.That(await HashAsync(loom, last), Is.EqualTo(await HashAsync(etcd.Channel, 0)));
            if (last > compacted)
            {
                Assert.That(
                    await loom.EventsAsync(compacted + 1, last),
                    Is.EqualTo(await etcd.Channel.EventsAsync(compacted + 1, last))
                );
            }
        }
    }

    public static async Task<(uint Hash, long Compacted)> HashAsync(GrpcChannel store, long revision)
    {
        HashKVResponse hash = await new Maintenance.MaintenanceClient(store).HashKVAsync(new() { Revision = revision });
        return (hash.Hash, hash.CompactRevision);
    }

    public static string Ctl(this EtcdProcess etcd, string line) =>
        Interop.Run(
            "etcdctl",
            ["--endpoints", etcd.Endpoint, "--command-timeout=60s", "--dial-timeout=60s", .. line.Split(' ')]
        );
}
