using Loom.Scenarios.Processes;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Scenarios.Histories;

/// <summary>Loom acts on what it knows of two histories: the old cluster stops (H4), and lost writes are reported (E16).</summary>
[Category(Tier.Slow)]
public sealed class LastCopyTests
{
    [TestCase(true)]
    [TestCase(false, Category = Tier.Full)]
    public async Task The_old_members_stop_for_good_when_they_hear_of_their_successor(bool runAlready)
    {
        using ProcessCluster cluster = await Clusters.ThreeAsync();
        MemberProcess survivor = cluster["south"];
        MemberProcess[] old = [cluster["east"], cluster["west"]];
        await RunAsync(survivor, "put", "a", "1");
        (runAlready ? [survivor] : cluster.Members).ToList().ForEach(member => member.Kill());

        string lost = survivor.DataDirectory;
        survivor.DataDirectory += ".new";
        await RecoverAloneAsync(survivor, lost);
        cluster.Start(survivor, "--initial-cluster", survivor.ClusterEntry);
        await survivor.UntilGreenAsync();
        old.Where(member => !member.ShouldRun).ToList().ForEach(member => cluster.Start(member));

        foreach (MemberProcess member in old)
        {
            Assert.That(await member.WaitForExitAsync(), Is.Not.Zero);
            Assert.That(member.Error, Does.Contain("belongs to an old cluster"));
            Assert.That(
                runAlready || !member.Error.Contains("ready:", StringComparison.Ordinal),
                "it serves no client first"
            );
        }

        survivor.Kill();
        cluster.Start(old[0]);
        Assert.That(await old[0].WaitForExitAsync(), Is.Not.Zero, "also while the successor is down");
        Assert.That(
            (await CommandRun.OfAsync("recover", old[0].DataDirectory)).Output,
            Does.Contain("east"),
            "the advice works"
        );
    }

    [Test]
    public async Task A_new_client_prefers_the_successor_to_an_old_cluster_that_has_not_heard_of_it()
    {
        using ProcessCluster old = await Clusters.OneAsync([]);
        using ProcessCluster next = new(["east@east"]);
        string backup = Path.Combine(old.Root, "a.backup");
        await RunAsync(old.Members[0], "put", "a", "1");
        await RunAsync(old.Members[0], "backup", "save", backup);
        await next.StartAsync(
            "--restore-from",
            backup,
            "--replaces",
            $"{(await LoomBackup.VerifyAsync(backup)).ClusterId:x}"
        );
        await RunAsync(next.Members[0], "put", "a", "2");

        await Wait.UntilAsync(async () =>
        {
            // A busy machine may need more than the moment that a client gives its other endpoints.
            await using LoomClient client = Probes.ClientOf(old.Members[0], next.Members[0]);
            return (await client.GetAsync("a"))!.Value.Span.SequenceEqual("2"u8);
        });
    }

    [TestCase(false)]
    [TestCase(true, Category = Tier.Full)]
    public async Task Lost_writes_are_a_critical_finding_that_names_the_last_copy(bool isLogCut)
    {
        using ProcessCluster cluster = await Clusters.ThreeAsync();
        MemberProcess holder = cluster["east"];
        MemberProcess forgetful = cluster["west"];
        MemberProcess absent = cluster["south"];
        await RunAsync(holder, "put", "a", "1");
        await cluster.WaitUntilServingAsync();
        absent.Kill();
        await cluster.UntilAsync(async () =>
            (await CommandRun.OfAsync("put", "a", "2", "--endpoints", holder.Endpoint)).Code == 0
        );
        string snapshot = Path.Combine(cluster.Root, "snapshot");
        _ = Interop.Run("cp", ["-a", forgetful.DataDirectory, snapshot]);
        for (int i = 0; i < 5; i++)
        {
            await RunAsync(holder, "put", $"lost/{i}", "x");
        }

        cluster.KillAll();
        forgetful.DataDirectory = snapshot;
        cluster.Start(forgetful);
        cluster.Start(absent);
        await absent.UntilGreenAsync();
        await RunAsync(absent, "put", "b", "1");
        if (isLogCut)
        {
            // The holder then meets no conflicting entry, and is offered a snapshot.
            for (int i = 0; i < 8; i++)
            {
                await RunAsync(absent, "put", "b", "2");
            }

            _ = await CommandRun.OfAsync("erase", "--yes", "--endpoints", absent.Endpoint);
        }

        for (int start = 0; start < 2; start++)
        {
            cluster.Start(holder);
            Assert.That(await holder.WaitForExitAsync(), Is.Not.Zero);
        }

        Assert.That(holder.Error, Does.Contain("loom explain writes-lost"));

        CommandRun doctor = await CommandRun.OfAsync("doctor", "--wait", "15s", "--endpoints", absent.Endpoint);
        Assert.That(
            doctor.Output,
            Does.Contain("writes-lost").And.Contain("directory of east").And.Not.Contain("member-down"),
            cluster.Outputs
        );
        Assert.That((await absent.ProbeAsync("/health")).IsGreen, "the alarm stops nothing");

        // The advice of the finding.
        string kept = holder.DataDirectory;
        holder.DataDirectory += ".read";
        holder.PeerUrl = $"http://127.0.0.1:{FreePorts.Take()}";
        string advice = await RecoverAloneAsync(holder, kept, "--bump-revision", "0");
        string serve = advice.Split("run: loom serve ")[1].Split('\n')[0];
        using WatchedProcess copy = NodeProgram.Serve(
            cluster.Root,
            serve.Replace("127.0.0.1:FREEPORT", holder.Endpoint, StringComparison.Ordinal).Split(' ')
        );
        await copy.WaitUntilReadyAsync();
        Assert.That((await RunAsync(holder, "get", "lost/4")).Output, Does.Contain("x"));
        Assert.That((await RunAsync(absent, "alarm", "disarm")).Output, Is.Empty);
        Assert.That((await RunAsync(absent, "alarm", "disarm", "LOSTWRITES")).Output, Does.Contain("east"));
        Assert.That((await RunAsync(absent, "alarm", "list")).Output, Is.Empty);
    }

    private static async Task<string> RecoverAloneAsync(MemberProcess member, string directory, params string[] more)
    {
        string lost = string.Join(',', Clusters.Datacenters.Except([member.Name]));
        CommandRun run = await CommandRun.OfAsync([
            "recover",
            directory,
            "--lost",
            lost,
            "--data-dir",
            member.DataDirectory,
            "--initial-cluster",
            member.ClusterEntry,
            .. more,
        ]);
        Assert.That(run.Code, Is.Zero, run.Error);
        return run.Error;
    }

    private static async Task<CommandRun> RunAsync(MemberProcess member, params string[] words)
    {
        CommandRun run = await CommandRun.OfAsync([.. words, "--endpoints", member.Endpoint]);
        Assert.That(run.Code, Is.Zero, run.Error);
        return run;
    }
}
