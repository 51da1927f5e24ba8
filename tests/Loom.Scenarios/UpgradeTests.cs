using Grpc.Core;
using Loom.Etcd.Protos;
using Loom.Raft.Model;
using Loom.Scenarios.Processes;
using Loom.Scenarios.Versions;
using Loom.Scenarios.Workload;
using Loom.Store.Inspection;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Scenarios;

/// <summary>
/// A rolling upgrade to an invented next level, while a client writes (0030). All members are upgraded, and one goes
/// back on its directory. The level rises only by the command that the status advises. No write fails.
/// </summary>
[Category(Tier.Slow)]
public sealed class UpgradeTests
{
    private static readonly Dictionary<string, string> Next = new() { [FeatureLevel.InventingVariable] = "1" };
    private static readonly string[] Raise = RaiseTo(FeatureLevel.Invented);

    [Test]
    [Category(Tier.Full)]
    public async Task Members_are_upgraded_one_by_one_and_back_without_a_failed_write()
    {
        using ProcessCluster cluster = await Clusters.ThreeAsync();
        UserTraffic user = await UserTraffic.StartAsync(cluster);
        MemberProcess first = cluster.Members[0];

        foreach (MemberProcess member in cluster.Members)
        {
            await ReplaceAsync(cluster, user, member, Next);
        }

        await LoomAsync(cluster, first, ["status"], $"run: loom {string.Join(' ', Raise)}");
        await LoomAsync(cluster, first, ["doctor"], "level-can-rise");
        await LoomAsync(
            cluster,
            first,
            [.. Raise, "--dry-run"],
            $"'{FeatureLevel.Latest}' -> '{FeatureLevel.Invented}'"
        );
        await RequireRefusedAsync(cluster, first, $"run: loom {string.Join(' ', Raise)}");

        // The commands of this process are those of the old version.
        string before = Path.Combine(cluster.Root, "before.backup");
        await LoomAsync(cluster, first, ["backup", "save", before, "--force"], "hash");
        await ReplaceAsync(cluster, user, first, null);
        await LoomAsync(cluster, cluster.Members[1], Raise, "runs an older version of Loom");
        Assert.That((await cluster.StatusAsync(first))!.FeatureLevel, Is.EqualTo(FeatureLevel.Latest));
        await ReplaceAsync(cluster, user, first, Next);

        await RequireObserverFirstAsync(cluster, first);
        await LoomAsync(cluster, first, Raise, $"-> '{FeatureLevel.Invented}'");
        await CompactAsync(cluster, cluster.Members[2]);
        await Task.WhenAll(
            cluster.Members.Select(one =>
                one.WaitUntilSaysAsync($"feature level of the cluster is now {FeatureLevel.Invented}")
            )
        );
        await LoomAsync(cluster, first, ["events"], $"feature level of the cluster is now {FeatureLevel.Invented}");
        await LoomAsync(cluster, first, ["backup", "save", before + ".after", "--force"], "which is newer");
        await RequireNoWayBackAsync(cluster, user, first);

        await user.StopAsync();
        Assert.That(user.Failures, Is.Empty);
        Assert.That(user.Written, Is.GreaterThan(10));
        await RequireSameStateAsync(cluster, user);
    }

    [Test]
    [Explicit(TwoBuildsTests.HowToRun)]
    [Category(TwoBuildsTests.Category)]
    public async Task Nodes_of_an_earlier_build_are_upgraded_and_rolled_back_without_a_failed_write()
    {
        string earlier = Path.Combine(TwoBuildsTests.EarlierBuild, "loom.dll");
        using ProcessCluster cluster = Clusters.NewThree(null);
        cluster.Members.ToList().ForEach(member => member.Program = earlier);
        await cluster.ServeAsync();
        UserTraffic user = await UserTraffic.StartAsync(cluster);
        string before = (await cluster.StatusAsync(cluster.Members[0]))!.Version;

        foreach (string program in (string[])[NodeProgram.Today, earlier])
        {
            foreach (MemberProcess member in cluster.Members)
            {
                member.Program = program;
                await ReplaceAsync(cluster, user, member, null);
                Assert.That((await cluster.StatusAsync(member))!.Version == before, Is.EqualTo(program == earlier));
            }
        }

        await user.StopAsync();
        TestContext.Out.WriteLine($"nodes of {before}: {user.Written} writes");
        Assert.That(user.Failures, Is.Empty);
        Assert.That(user.Written, Is.GreaterThan(10));
        await RequireSameStateAsync(cluster, user);
    }

    /// <summary>Each upgrade and each rollback follows a kill, so each build replays entries that the other has applied.</summary>
    [Test]
    [Explicit(TwoBuildsTests.HowToRun)]
    [Category(TwoBuildsTests.Category)]
    public async Task An_earlier_build_replays_the_log_of_this_one_and_changes_no_file_after_the_raise()
    {
        string earlier = Path.Combine(TwoBuildsTests.EarlierBuild, "loom.dll");
        using ProcessCluster cluster = Clusters.NewThree(null);
        cluster.Members.ToList().ForEach(member => member.Program = earlier);
        await cluster.ServeAsync();
        UserTraffic user = await UserTraffic.StartAsync(cluster);
        foreach (string program in (string[])[NodeProgram.Today, earlier, NodeProgram.Today])
        {
            foreach (MemberProcess member in cluster.Members)
            {
                await user.UseAsync(cluster.Members.First(other => other != member));
                member.Kill();
                member.Program = program;
                cluster.Start(member);
                await cluster.WaitUntilServingAsync();
            }
        }

        await user.StopAsync();
        MemberProcess last = cluster.Members[^1];
        await LoomAsync(cluster, last, RaiseTo(FeatureLevel.Latest), $"-> '{FeatureLevel.Latest}'");
        await last.WaitUntilSaysAsync($"feature level of the cluster is now {FeatureLevel.Latest}");
        last.Kill();
        List<string> before = MemberFiles.Describe(last.DataDirectory);
        last.Program = earlier;
        cluster.Start(last);
        await Wait.UntilAsync(() => !last.IsRunning && last.Tail().Contains("LOOM1019", StringComparison.Ordinal));
        Assert.That(MemberFiles.Describe(last.DataDirectory), Is.EqualTo(before));
        Assert.That(cluster.Outputs(), Does.Not.Contain("differs"), "a repair must not hide it");

        // With an empty directory, the earlier build gets as far as the handshake.
        Directory.Delete(last.DataDirectory, recursive: true);
        cluster.Start(last);
        await LoomAsync(cluster, cluster.Members[0], ["status"], "which supports only level");
        await LoomAsync(cluster, cluster.Members[0], ["doctor"], "which supports only level");
    }

    /// <summary>
    /// The next build stops an increment at the largest number, where the earlier one refuses it. If a member used its own
    /// rule while the others run, their states would differ.
    /// </summary>
    [Test]
    [Explicit(TwoBuildsTests.HowToRun)]
    [Category(TwoBuildsTests.Category)]
    public async Task A_changed_rule_holds_only_for_the_entries_after_the_level_is_raised()
    {
        using ProcessCluster cluster = Clusters.NewThree(null);
        cluster.Members.ToList().ForEach(one => one.Program = Path.Combine(TwoBuildsTests.EarlierBuild, "loom.dll"));
        await cluster.ServeAsync();
        UserTraffic user = await UserTraffic.StartAsync(cluster);

        foreach (MemberProcess member in cluster.Members)
        {
            member.Program = Path.Combine(TwoBuildsTests.NextBuild, "loom.dll");
            await ReplaceAsync(cluster, user, member, null);
            foreach (MemberProcess proposer in cluster.Members)
            {
                await Assert.ThatAsync(() => OverflowAsync(proposer), Throws.InstanceOf<OverflowException>());
            }
        }

        await LoomAsync(cluster, cluster.Members[0], Raise, $"-> '{FeatureLevel.Invented}'");
        Assert.That(await OverflowAsync(cluster.Members[0]), Is.EqualTo(long.MaxValue));

        // This member replays entries of both levels.
        cluster.Members[1].Kill();
        cluster.Start(cluster.Members[1]);
        await cluster.WaitUntilServingAsync();
        await user.StopAsync();
        await RequireSameStateAsync(cluster, user);
        Assert.That(cluster.Outputs(), Does.Not.Contain("differs"), "a repair must not hide it");

        async Task<long> OverflowAsync(MemberProcess member)
        {
            LoomClientOptions asRoot = new()
            {
                Endpoints = [member.ClientUrl],
                User = "root",
                Password = cluster.RootPassword,
            };
            await using LoomClient client = new(asRoot);
            await client.PutAsync("counter", long.MaxValue - 1);
            return await client.IncrementAsync("counter", 2);
        }
    }

    private static string[] RaiseTo(int level) => ["config", "set", "feature-level", $"{level}"];

    /// <summary>Repeats a command until it prints this text: a member may still be connecting.</summary>
    private static Task<CommandRun> LoomAsync(
        ProcessCluster cluster,
        MemberProcess member,
        string[] words,
        string text
    ) =>
        Wait.UntilAsync(
            () =>
                CommandRun.OfAsync([
                    .. words,
                    "--endpoints",
                    member.Endpoint,
                    .. cluster.RootPassword is { } password ? ["--user", $"root:{password}"] : (string[])[],
                ]),
            run => (run.Output + run.Error).Contains(text, StringComparison.Ordinal),
            run => $"{run.Output}{run.Error}"
        );

    /// <summary>An observer of the old version holds the level, until it has gone.</summary>
    private static async Task RequireObserverFirstAsync(ProcessCluster cluster, MemberProcess member)
    {
        await using LoomStore observer = await LoomStore.OpenAsync(
            new LoomOptions
            {
                Seeds = [member.PeerUrl],
                ClusterToken = ProcessCluster.Token,
                DataDirectory = Path.Combine(cluster.Root, "observer"),
            }
        );
        await LoomAsync(cluster, member, ["status"], "Upgrade the older observers");
        await LoomAsync(cluster, member, [.. Raise, "--dry-run"], "upgrade the observers first");
        await LoomAsync(cluster, member, Raise, "upgrade the observers first");
    }

    /// <summary>A compaction is the command of the invented level.</summary>
    private static async Task CompactAsync(ProcessCluster cluster, MemberProcess member) =>
        await member.Kv().CompactAsync(new CompactionRequest { Revision = 1 }, await cluster.RootAsync(member));

    private static async Task RequireRefusedAsync(ProcessCluster cluster, MemberProcess member, string why)
    {
        try
        {
            await CompactAsync(cluster, member);
        }
        catch (RpcException exception)
        {
            Assert.That(exception.Status.Detail, Does.Contain(why).And.Contain("not applied"));
            return;
        }

        Assert.Fail($"a call succeeded that not all members understand: {why}");
    }

    /// <summary>The program of the lower level refuses the directory, and the upgraded one goes on with it.</summary>
    private static async Task RequireNoWayBackAsync(ProcessCluster cluster, UserTraffic user, MemberProcess member)
    {
        ulong id = (await cluster.StatusAsync(member))!.MemberId;
        await StopAsync(cluster, user, member);
        member.Environment = null;
        cluster.Start(member);
        await Wait.UntilAsync(() => !member.IsRunning);
        await Wait.UntilAsync(() => member.Tail().Contains("which is newer", StringComparison.Ordinal));

        member.Environment = Next;
        cluster.Start(member);
        await cluster.WaitUntilServingAsync();
        Assert.That((await cluster.StatusAsync(member))!.MemberId, Is.EqualTo(id), "it kept its directory");
    }

    /// <summary>All that was written is on all members, and whatever version decided it, it decided the same.</summary>
    private static async Task RequireSameStateAsync(ProcessCluster cluster, UserTraffic user)
    {
        RangeRequest count = new()
        {
            Key = UserTraffic.Key("w"),
            RangeEnd = UserTraffic.Key("x"),
            CountOnly = true,
        };
        // Root logs in again where its token has ended meanwhile.
        await cluster.WaitUntilServingAsync();
        foreach (MemberProcess member in cluster.Members)
        {
            RangeResponse all = await member.Kv().RangeAsync(count, await cluster.RootAsync(member));
            Assert.That(all.Count, Is.EqualTo(user.Written), member.Name);
        }

        MemberReport?[] atRest = await Wait.UntilAsync(
            () => Task.WhenAll(cluster.Members.Select(cluster.StatusAsync)),
            all => all.All(status => status is not null && status.AppliedIndex == all[0]?.AppliedIndex),
            _ => "the members do not come to rest\n" + cluster.Outputs()
        );
        Assert.That(atRest.Select(status => status!.ApplyHash).Distinct().Count(), Is.EqualTo(1));
    }

    private static async Task ReplaceAsync(
        ProcessCluster cluster,
        UserTraffic user,
        MemberProcess member,
        Dictionary<string, string>? version
    )
    {
        await StopAsync(cluster, user, member);
        member.Environment = version;
        cluster.Start(member);
        await cluster.WaitUntilServingAsync();
    }

    /// <summary>The client writes through another member meanwhile, as one that knows several does.</summary>
    private static async Task StopAsync(ProcessCluster cluster, UserTraffic user, MemberProcess member)
    {
        await user.UseAsync(cluster.Members.First(other => other != member));
        Assert.That(await member.TerminateAsync(), Is.Zero, member.Tail());
    }
}
