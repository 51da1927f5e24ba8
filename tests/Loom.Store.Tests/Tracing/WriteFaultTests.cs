using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.Tracing;

/// <summary>Goal: a report names the fault that a test has made. No test sets an upper limit on a time.</summary>
[Category(Tier.Slow)]
internal sealed class WriteFaultTests
{
    private const string Standby = "east2";

    private static readonly string[] Voters = ["east1", "west1", "south1"];

    [Test]
    [Category(Tier.Full)]
    public async Task A_long_link_is_the_cause_on_the_leader_on_a_follower_and_on_a_standby()
    {
        TimeSpan distance = TimeSpan.FromMilliseconds(100);
        await using InProcessCluster<LoomStore> cluster = NewCluster(new SlowStoreKind(distance));
        await cluster.StartStoppedAsync();

        foreach (
            Func<string> writer in (Func<string>[])[() => Leader(cluster), () => Followers(cluster)[0], () => Standby]
        )
        {
            WriteReport report = await Wait.UntilAsync(
                () => WriteAsync(cluster[writer()]),
                report =>
                    IsWhole(report)
                    && report.Cause == WriteCause.Network
                    && report.Member == writer()
                    && report.Leader == Leader(cluster)
            );

            WriteStages stages = report.Stages!;
            string home = report.Leader[..^1];
            Assert.That(
                stages.Election + stages.Queue + stages.Forward + stages.Commit + stages.Flush + stages.Apply,
                Is.EqualTo(report.Duration)
            );
            Assert.That(stages.Forward == TimeSpan.Zero, Is.EqualTo(report.Member == report.Leader));
            Assert.That(
                report.Members.Select(member => member.Datacenter).Distinct(),
                Is.EquivalentTo((string[])["east", "west", "south"])
            );
            Assert.That(report.Members.Select(member => member.IsDurable), Is.All.True);

            Assert.That(
                report.Members.Where(m => m.Datacenter != home).Select(m => m.Network),
                Is.All.GreaterThan(distance)
            );
            Assert.That(report.Explanation, Does.Contain($"the leader {report.Leader} ({home})"));
        }
    }

    [Test]
    public async Task The_slow_disk_that_the_write_waited_for_is_the_cause_and_a_slower_one_is_not()
    {
        SlowStoreKind stores = new();
        await using InProcessCluster<LoomStore> cluster = NewCluster(stores);
        await cluster.StartStoppedAsync();
        await Wait.UntilAsync(() => WriteAsync(cluster[Standby]), IsWhole);
        string needed = "",
            slower = "";

        WriteReport quorum = await Wait.UntilAsync(
            () =>
            {
                (needed, slower) = (Followers(cluster)[0], Followers(cluster)[1]);
                stores.Disks[Leader(cluster)].Milliseconds = 0;
                stores.Disks[needed].Milliseconds = 300;
                stores.Disks[slower].Milliseconds = 900;
                return WriteAsync(cluster[Standby]);
            },
            report => IsWhole(report) && (report.Cause, report.CauseMember) == (WriteCause.Disk, needed)
        );
        Assert.That(quorum.Stages!.Commit, Is.GreaterThan(TimeSpan.Zero));
        Assert.That(quorum.Members.Single(m => m.Name == slower).Disk, Is.GreaterThan(TimeSpan.FromMilliseconds(800)));
        Assert.That(quorum.Explanation, Does.Contain($"the disk of {needed}"));

        // The quorum is fast now. But a member applies nothing that its own disk lacks.
        stores.Disks[needed].Milliseconds = 0;
        await Wait.UntilAsync(
            () => WriteAsync(cluster[slower]),
            report =>
                (report.Cause, report.CauseMember) == (WriteCause.Disk, slower)
                && report.Stages!.Flush > report.Stages.Commit
        );

        // A member that made none of these writes finds them.
        SlowWrites slow = await Wait.UntilAsync(
            () => cluster[needed].Diagnostics.GetSlowestWritesAsync(SlowWrites.MaxCount),
            slow => slow.Problems.Count == 0
        );
        Assert.That(slow.Writes.Select(write => write.Member), Is.SupersetOf((string[])[Standby, slower]));
        Assert.That(slow.Writes.Select(write => write.Duration), Is.Ordered.Descending);
    }

    [Test]
    [Category(Tier.Full)]
    public async Task An_election_is_the_cause_and_the_report_is_of_the_new_term()
    {
        await using InProcessCluster<LoomStore> cluster = NewCluster(new SlowStoreKind());
        await cluster.StartStoppedAsync();

        (WriteReport before, WriteReport during) = await Wait.UntilAsync(
            async () =>
            {
                WriteReport before = await Wait.UntilAsync(() => WriteAsync(cluster[Standby]), IsWhole);
                await cluster.StopAsync(Voters);
                Task<WriteReport> during = WriteAsync(cluster[Standby]);
                await Task.Delay(1500);
                await cluster.StartStoppedAsync();
                return Tuple.Create(before, await during);
            },
            reports => reports.Item2 is { Cause: WriteCause.Election, Failure: null }
        );

        Assert.That(during.Term, Is.GreaterThan(before.Term));
        Assert.That(during.Stages!.Election, Is.GreaterThan(TimeSpan.FromSeconds(1)));
        Assert.That(during.Explanation, Does.Contain($"until {Standby} found a leader"));
    }

    [Test]
    [Category(Tier.Full)]
    public async Task A_member_that_is_down_is_named_and_a_write_that_fails_is_reported()
    {
        await using InProcessCluster<LoomStore> cluster = NewCluster(new SlowStoreKind());
        await cluster.StartStoppedAsync();
        await Wait.UntilAsync(() => WriteAsync(cluster[Standby]), IsWhole);
        string down = Followers(cluster)[0];
        await cluster.StopAsync(down);

        WriteReport report = await Wait.UntilAsync(
            () => WriteAsync(cluster[Standby]),
            report => report.Members.Count(member => member.IsDurable) == 3
        );
        Assert.That((report.Members[^1].Name, report.Members[^1].IsDurable), Is.EqualTo((down, false)));
        Assert.That(report.Members[^1].Problem, Does.Contain(down));

        await cluster.StopAsync(Voters.Except([down]));
        WriteReport failed = (
            await Wait.UntilAsync(
                async () =>
                {
                    using CancellationTokenSource timeout = new(200);
                    return await Reported.WriteAsync(cluster[Standby], () =>
                        cluster[Standby].PutAsync("lost"u8.ToArray(), default, LeaseId.None, timeout.Token)
                    );
                },
                report => report is not null
            )
        )!;
        Assert.That((failed.Index, failed.Stages), Is.EqualTo((0L, (WriteStages?)null)));
        Assert.That(failed.Failure, Is.Not.Null);
        await Wait.UntilAsync(
            () => cluster[Standby].Diagnostics.GetSlowestWritesAsync(),
            slow => slow.Problems.Count == 3 && slow.Writes.Count > 0
        );
    }

    private static InProcessCluster<LoomStore> NewCluster(SlowStoreKind kind) =>
        new(new ClusterLayout(["east1@east", "west1@west", "south1@south", "east2@east/standby"]), kind);

    /// <summary>Returns the leader that the standby knows, or the first voter if it knows none.</summary>
    private static string Leader(InProcessCluster<LoomStore> cluster) =>
        cluster[Standby].Status.Configuration.Find(cluster[Standby].Status.Raft.Leader)?.Name ?? Voters[0];

    private static string[] Followers(InProcessCluster<LoomStore> cluster) => [.. Voters.Except([Leader(cluster)])];

    private static async Task<WriteReport> WriteAsync(LoomStore store) =>
        await Reported.WriteAsync(store, () => store.PutAsync("key"u8.ToArray(), "value"u8.ToArray()))
        ?? new WriteReport { Failure = "not formed" };

    /// <summary>Every member has the write, and all its figures are there.</summary>
    private static bool IsWhole(WriteReport report) =>
        report.Members.Count == 4
        && report.Members.All(member => member is { DurableAfter: not null, Network: not null });

    /// <summary>Stores whose disks a test can slow down.</summary>
    /// <param name="distance">How long a frame takes between two datacenters, in each direction.</param>
    private sealed class SlowStoreKind(TimeSpan distance = default) : StoreKind
    {
        public Dictionary<string, SlowDisk> Disks { get; } =
            Voters.Append(Standby).ToDictionary(name => name, _ => new SlowDisk());

        public override Task<LoomStore> StartAsync(ClusterLayout layout, string name)
        {
            LoomOptions options = OptionsOf(layout, name);
            options.ElectionTimeout = TimeSpan.FromSeconds(3);
            options.TestPeerDelays = layout
                .Members.Select(member => member.Datacenter)
                .Except([layout[name].Datacenter])
                .ToDictionary(datacenter => datacenter, _ => distance);
            return Disks[name].OpenStoreAsync(options);
        }

        /// <summary>Makes all disks fast again first, so that the stop does not wait for them.</summary>
        public override ValueTask StopAsync(LoomStore member)
        {
            foreach (SlowDisk disk in Disks.Values)
            {
                disk.Milliseconds = 0;
            }

            return base.StopAsync(member);
        }
    }
}
