using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using Google.Protobuf;
using Grpc.Core;
using Loom.Etcd.Protos;
using Loom.Scenarios.Processes;
using Loom.Store.Inspection;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Scenarios;

/// <summary>
/// S6 with real processes, each on a file system of its own, under load of puts, each to a key of its own. One member's
/// disk runs full: the others go on, it lives, leads no more, serves reads, and recovers by itself. All disks run full:
/// puts are refused with the code, deletes and compactions go on, nobody dies. In the end every acknowledged put is
/// there, on every member.
/// The tests of this name of Loom.Raft and Loom.Store show the rule in one process.
/// </summary>
[Category(Tier.Slow)]
public sealed class FullDiskTests
{
    private const int DiskMebibytes = 400;

    private readonly List<SmallDisk> disks = [];
    private string root = "";

    [SetUp]
    public void CreateRoot() => root = Directory.CreateTempSubdirectory("loom-full-").FullName;

    [TearDown]
    public void UnmountDisks()
    {
        disks.ForEach(disk => disk.Dispose());
        disks.Clear();
        Directory.Delete(root, recursive: true);
    }

    [Test]
    public async Task A_member_whose_disk_is_full_stops_nobody_and_recovers_by_itself()
    {
        using ProcessCluster cluster = await StartOnDisksAsync();
        Load load = new();
        MemberProcess full = await cluster.LeaderAsync();
        MemberProcess[] others = [.. cluster.Members.Where(node => node != full)];
        load.Start(others, valueBytes: 32 << 10);
        await Task.Delay(TimeSpan.FromSeconds(1));
        Stopwatch watch = Stopwatch.StartNew();
        DiskOf(cluster, full).Fill();
        await cluster.UntilAsync(
            async () => await cluster.StatusAsync(full) is { Role: not "leader" },
            "the member with the full disk still leads"
        );
        TestContext.Out.WriteLine(
            $"{full.Name} leads no more {watch.Elapsed.TotalSeconds:F1} s after it began to be filled"
        );
        await cluster.UntilAsync(
            async () =>
                await cluster.StatusAsync(others[0]) is { } status
                && status.Alarms.Any(alarm => alarm.Kind == "LOWDISK"),
            "nobody says that the disk is low"
        );
        AlarmResponse alarms = await others[0].Maintenance().AlarmAsync(new AlarmRequest());
        Assert.That(
            alarms.Alarms.Select(alarm => (alarm.Alarm, alarm.MemberID)),
            Is.EqualTo(new[] { (AlarmType.Nospace, (await cluster.StatusAsync(full))!.MemberId) })
        );

        // Until its reserve is used up: then it takes nothing in, and says so to its own callers.
        await cluster.UntilAsync(
            async () => await cluster.StatusAsync(full) is { SpaceRefusal.Length: > 0 },
            "its log does not pause"
        );
        long before = (await cluster.StatusAsync(full))!.AppliedIndex;
        long acknowledged = load.Acknowledged;
        await Task.Delay(TimeSpan.FromSeconds(2));
        MemberReport paused = (await cluster.StatusAsync(full))!;
        Assert.That(load.Acknowledged, Is.GreaterThan(acknowledged + 20), "the others go on");
        Assert.That(paused.Failure, Is.Null);
        Assert.That(paused.AppliedIndex - before, Is.LessThan(20), paused.SpaceRefusal);
        RpcException refused = (
            await Assert.ThrowsAsync<RpcException>(async () =>
                await full.Kv().PutAsync(new PutRequest { Key = Load.Key(0) }, deadline: DateTime.UtcNow.AddSeconds(30))
            )
        )!;
        Assert.That(
            (refused.StatusCode, refused.Status.Detail),
            Is.EqualTo((StatusCode.ResourceExhausted, "etcdserver: mvcc: database space exceeded"))
        );
        RangeResponse local = await full.Kv()
            .RangeAsync(
                new RangeRequest { Key = Load.Key(0), Serializable = true },
                deadline: DateTime.UtcNow.AddSeconds(30)
            );
        Assert.That(local.Count, Is.EqualTo(1), "it serves reads");

        watch.Restart();
        DiskOf(cluster, full).Free();
        await cluster.UntilAsync(
            async () => await cluster.StatusAsync(full) is { SpaceRefusal: null },
            "it does not go on"
        );
        await cluster.UntilAsync(
            async () => await cluster.StatusAsync(others[0]) is { Alarms.Count: 0 },
            "the alarm stays"
        );
        TestContext.Out.WriteLine(
            $"{full.Name} is well again {watch.Elapsed.TotalSeconds:F1} s after its disk was freed"
        );
        await load.StopAsync();
        await CheckAsync(cluster, load);
        Assert.That(load.Refused, Is.Zero, "nobody else was refused anything");
        Assert.That(load.TimedOut, Is.Zero, "a put hung");
    }

    [Test]
    public async Task When_all_disks_are_full_puts_are_refused_and_nothing_is_lost()
    {
        using ProcessCluster cluster = await StartOnDisksAsync();
        Load load = new();
        load.Start(cluster.Members, valueBytes: 8 << 10);
        await Task.Delay(TimeSpan.FromSeconds(2));
        for (int round = 1; round <= 2; round++)
        {
            Parallel.ForEach(disks, disk => disk.Fill());
            await cluster.UntilAsync(
                async () =>
                    (await Task.WhenAll(cluster.Members.Select(cluster.StatusAsync))).All(status =>
                        status is { SpaceRefusal.Length: > 0 }
                    ),
                "puts are not refused everywhere"
            );
            await Task.Delay(TimeSpan.FromSeconds(1));
            long acknowledged = load.Acknowledged,
                refusals = load.Refused;
            await Task.Delay(TimeSpan.FromSeconds(2));
            Assert.That(
                (load.Acknowledged - acknowledged, load.Refused - refusals),
                Is.EqualTo((0L, load.Refused - refusals)),
                "puts are refused"
            );
            Assert.That(load.Refused, Is.GreaterThan(refusals + 20));
            Assert.That(cluster.Members.All(node => node.IsRunning), cluster.Outputs());
            foreach (MemberProcess node in cluster.Members)
            {
                Assert.That((await cluster.StatusAsync(node))!.Failure, Is.Null);
                RangeResponse read = await node.Kv()
                    .RangeAsync(new RangeRequest { Key = Load.Key(0) }, deadline: DateTime.UtcNow.AddSeconds(30));
                Assert.That(read.Count, Is.EqualTo(1), "linearizable reads go on");
            }

            // What makes space fits into the reserve.
            MemberProcess any = cluster.Members[round];
            DeleteRangeResponse deleted = await any.Kv()
                .DeleteRangeAsync(
                    new DeleteRangeRequest { Key = Load.Key(1 + round) },
                    deadline: DateTime.UtcNow.AddSeconds(30)
                );
            load.Forget(1 + round);
            Assert.That(deleted.Deleted, Is.EqualTo(1));
            await any.Kv()
                .CompactAsync(
                    new CompactionRequest { Revision = deleted.Header.Revision },
                    deadline: DateTime.UtcNow.AddSeconds(30)
                );

            Stopwatch watch = Stopwatch.StartNew();
            disks.ForEach(disk => disk.Free());
            await cluster.UntilAsync(
                () => Task.FromResult(load.Acknowledged > acknowledged + 20),
                "puts do not work again"
            );
            TestContext.Out.WriteLine(
                $"round {round}: puts work again {watch.Elapsed.TotalSeconds:F1} s after the disks were freed; {load.Acknowledged} acknowledged, {load.Refused} refused"
            );
        }

        await cluster.UntilAsync(
            async () => await cluster.StatusAsync(cluster.Members[0]) is { Alarms.Count: 0 },
            "alarms stay"
        );
        await load.StopAsync();
        await CheckAsync(cluster, load);
        Assert.That(cluster.Members.Select(node => node.Life), Is.All.EqualTo(1), "no node restarted");
    }

    /// <summary>
    /// What it finds in its directory is enough to come up and serve reads, again and again; it takes part as soon as
    /// there is space.
    /// </summary>
    [Test]
    public async Task A_member_that_is_killed_on_its_full_disk_comes_up_on_it()
    {
        using ProcessCluster cluster = await StartOnDisksAsync();
        Load load = new();
        MemberProcess leader = await cluster.LeaderAsync();
        MemberProcess full = cluster.Members.First(node => node != leader);
        load.Start([.. cluster.Members.Where(node => node != full)], valueBytes: 1 << 10);
        await Task.Delay(TimeSpan.FromSeconds(2));
        DiskOf(cluster, full).Fill();
        for (int round = 0; round < 5; round++)
        {
            await Task.Delay(TimeSpan.FromSeconds(1));
            full.Kill();

            // What the member gave back in its last life is taken by a neighbour.
            DiskOf(cluster, full).Fill();
            cluster.Start(full);
            await cluster.UntilAsync(
                async () => await cluster.StatusAsync(full) is { Failure: null },
                "it does not come up on a full disk"
            );
            RangeResponse local = await full.Kv()
                .RangeAsync(
                    new RangeRequest { Key = Load.Key(0), Serializable = true },
                    deadline: DateTime.UtcNow.AddSeconds(30)
                );
            Assert.That(local.Count, Is.EqualTo(1), "it serves what it knew to be committed");
        }

        DiskOf(cluster, full).Free();
        await cluster.UntilAsync(
            async () => await cluster.StatusAsync(leader) is { Alarms.Count: 0 },
            "the alarm stays"
        );
        await load.StopAsync();
        await CheckAsync(cluster, load);
    }

    /// <summary>No other member can lead, and from the third start on this member has no space for its own vote.</summary>
    [TestCase(true)]
    [TestCase(false, Category = Tier.Full)]
    [Category(Tier.Slow)]
    public async Task A_lone_member_comes_up_on_its_full_disk_again_and_again(bool hasCheckpoint)
    {
        disks.Add(SmallDisk.Mount(Path.Combine(root, Clusters.Datacenters[0]), 200));
        using ProcessCluster cluster = await Clusters.OneAsync([], root);
        MemberProcess node = cluster.Members[0];
        Load load = new();
        load.Start([node], valueBytes: 64);
        await cluster.UntilAsync(() => Task.FromResult(load.Acknowledged > 100), "it takes no puts");
        await load.StopAsync();
        if (hasCheckpoint)
        {
            await node.TerminateAsync();
        }

        for (int round = 0; round < 5; round++)
        {
            node.Kill();
            disks[0].Fill();
            cluster.Start(node);
            await cluster.UntilAsync(
                async () => await cluster.StatusAsync(node) is { Failure: null },
                "it does not come up on a full disk"
            );
            RangeResponse local = await node.Kv()
                .RangeAsync(
                    new RangeRequest
                    {
                        Key = Load.Prefix,
                        RangeEnd = Load.PrefixEnd,
                        Serializable = true,
                    },
                    deadline: DateTime.UtcNow.AddSeconds(30)
                );
            Assert.That(local.Count, Is.GreaterThan(90), $"round {round}\n{cluster.Outputs()}");
        }

        await cluster.UntilAsync(
            async () => await cluster.StatusAsync(node) is { SpaceRefusal.Length: > 0 },
            "it does not say that its disk is full"
        );
        disks[0].Free();
        await CheckAsync(cluster, load);
    }

    private Task<ProcessCluster> StartOnDisksAsync()
    {
        foreach (string name in Clusters.Datacenters)
        {
            disks.Add(SmallDisk.Mount(Path.Combine(root, name), DiskMebibytes));
        }

        return Clusters.ThreeAsync(root);
    }

    private SmallDisk DiskOf(ProcessCluster cluster, MemberProcess node) =>
        disks[cluster.Members.ToList().IndexOf(node)];

    /// <summary>Every acknowledged put is on every member, and all members have the same state.</summary>
    private static async Task CheckAsync(ProcessCluster cluster, Load load)
    {
        await cluster.WaitUntilServingAsync();
        foreach (MemberProcess node in cluster.Members)
        {
            RangeResponse all = await node.Kv()
                .RangeAsync(
                    new RangeRequest
                    {
                        Key = Load.Prefix,
                        RangeEnd = Load.PrefixEnd,
                        KeysOnly = true,
                    },
                    deadline: DateTime.UtcNow.AddSeconds(30)
                );
            SortedSet<string> present = new(all.Kvs.Select(pair => pair.Key.ToStringUtf8()), StringComparer.Ordinal);
            string[] lost = [.. load.AcknowledgedKeys.Where(key => !present.Contains(key))];
            Assert.That(lost, Is.Empty, $"{node.Name} lost {lost.Length} of {load.Acknowledged}");
        }

        long revision = (await cluster.Members[0].Kv().RangeAsync(new RangeRequest { Key = Load.Prefix }))
            .Header
            .Revision;
        HashKVResponse[] hashes = await Task.WhenAll(
            cluster.Members.Select(async node =>
                await node.Maintenance()
                    .HashKVAsync(new HashKVRequest { Revision = revision }, deadline: DateTime.UtcNow.AddSeconds(60))
            )
        );
        Assert.That(hashes.Select(hash => hash.Hash).Distinct().Count(), Is.EqualTo(1));
    }

    /// <summary>
    /// Puts of fresh keys, two clients at each member, as fast as they are answered; a refused client waits a moment.
    /// </summary>
    private sealed class Load
    {
        public static readonly ByteString Prefix = ByteString.CopyFromUtf8("f");
        public static readonly ByteString PrefixEnd = ByteString.CopyFromUtf8("g");

        private readonly ConcurrentDictionary<string, bool> acknowledged = new();
        private readonly CancellationTokenSource stop = new();
        private Task running = Task.CompletedTask;
        private int next = -1;
        private long count;
        private long refused;
        private long timedOut;

        public long Acknowledged => Volatile.Read(ref count);

        public long Refused => Volatile.Read(ref refused);

        public long TimedOut => Volatile.Read(ref timedOut);

        public IEnumerable<string> AcknowledgedKeys => acknowledged.Keys;

        public static ByteString Key(int number) => ByteString.CopyFromUtf8(Name(number));

        public void Forget(int number) => acknowledged.TryRemove(Name(number), out _);

        public void Start(IReadOnlyList<MemberProcess> nodes, int valueBytes)
        {
            ByteString value = ByteString.CopyFrom(new byte[valueBytes]);
            running = Task.WhenAll(
                nodes.SelectMany(node => Enumerable.Range(0, 2).Select(_ => ClientAsync(node, value)))
            );
        }

        public async Task StopAsync()
        {
            await stop.CancelAsync();
            await running;
            stop.Dispose();
        }

        private static string Name(int number) => string.Create(CultureInfo.InvariantCulture, $"f{number:d7}");

        private async Task ClientAsync(MemberProcess node, ByteString value)
        {
            while (!stop.IsCancellationRequested)
            {
                string key = Name(Interlocked.Increment(ref next));
                try
                {
                    await node.Kv()
                        .PutAsync(
                            new PutRequest { Key = ByteString.CopyFromUtf8(key), Value = value },
                            deadline: DateTime.UtcNow.AddSeconds(10)
                        );
                    acknowledged[key] = true;
                    Interlocked.Increment(ref count);
                }
                catch (RpcException exception)
                {
                    if (exception.StatusCode == StatusCode.ResourceExhausted)
                    {
                        Interlocked.Increment(ref refused);
                    }
                    else if (
                        exception.StatusCode == StatusCode.DeadlineExceeded
                        || exception.Status.Detail.Contains("timed out", StringComparison.Ordinal)
                    )
                    {
                        Interlocked.Increment(ref timedOut);
                    }

                    await Task.Delay(50);
                }
            }
        }
    }
}
