using Loom.Scenarios.Processes;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Scenarios;

/// <summary>One application fills or floods the store, and the doctor says which.</summary>
[Category(Tier.Slow)]
public sealed class NoisyNeighborTests
{
    private const string Password = "a long password";

    [Test]
    public async Task The_doctor_names_the_prefix_and_the_user()
    {
        using ProcessCluster cluster = await Clusters.OneAsync([
            "--quota-backend-bytes",
            "4000000",
            "--bcrypt-cost",
            "4",
        ]);
        MemberProcess node = cluster.Members[0];
        await using (LoomClient anyone = Probes.ClientOf(node))
        {
            await anyone.PutAsync("config/a", "1");
            await anyone.PutAsync("tenants/quiet/a", "1");
            for (int i = 0; i < 34; i++)
            {
                await anyone.PutAsync($"tenants/loud/{i}", new string('x', 100_000));
            }
        }

        await cluster.EnableAuthAsync("bob", Password, "tenants/loud/");
        Assert.That(
            await DoctorAsync(node),
            Does.Contain("The largest prefix is \"tenants/loud/\", with 34 keys").And.Contain("may write there: bob.")
        );

        await using LoomClient bob = new(
            new LoomClientOptions
            {
                Endpoints = [node.ClientUrl],
                User = "bob",
                Password = Password,
            }
        );
        using CancellationTokenSource stop = new();
        Task flood = Task.WhenAll(Enumerable.Range(0, 64).Select(_ => FloodAsync(bob, stop.Token)));
        string said = await Wait.UntilAsync(
            () => DoctorAsync(node),
            text => text.Contains("writes-flood", StringComparison.Ordinal),
            text => text
        );
        await stop.CancelAsync();
        await flood;

        Assert.That(said, Does.Match("The user bob sends about \\d+ writes a second under \"tenants/\""));
    }

    /// <summary>A flooded node checks a password slowly. Here a high cost of the hash does the same.</summary>
    [Test]
    [Category(Tier.Full)]
    public async Task A_login_that_takes_longer_than_the_wait_does_not_make_a_node_down()
    {
        using ProcessCluster cluster = await Clusters.OneAsync(["--bcrypt-cost", "11"]);
        await cluster.EnableAuthAsync("bob", Password, "tenants/");

        // The hash takes about 200 ms. On a busy machine the node's first response is late too, so this repeats.
        _ = await Wait.UntilAsync(
            () => DoctorAsync(cluster.Members[0], wait: "100ms"),
            text => text.Contains("1 of 1 member examined", StringComparison.Ordinal),
            text => text
        );
    }

    [Test]
    public async Task The_doctor_warns_of_a_cluster_without_backups_until_one_was_saved()
    {
        using ProcessCluster cluster = await Clusters.ThreeAsync();
        string[] at = ["--endpoints", cluster.Endpoints()];
        _ = await CommandRun.OfAsync(["put", "a", "1", .. at]);
        await cluster.UntilAsync(async () =>
            (await CommandRun.OfAsync(["doctor", .. at])).Output.Contains(
                "warning\tno-backups",
                StringComparison.Ordinal
            )
        );

        _ = await CommandRun.OfAsync(["backup", "save", Path.Combine(cluster.Root, "a.backup"), .. at]);

        Assert.That(
            (await CommandRun.OfAsync(["doctor", "--wait", "15s", .. at])).Output,
            Does.Contain("3 of 3 members examined").And.Not.Contain("no-backups")
        );
    }

    private static async Task FloodAsync(LoomClient client, CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            _ = await client.DeleteAsync("tenants/loud/none", CancellationToken.None);
        }
    }

    private static async Task<string> DoctorAsync(MemberProcess node, string wait = "15s") =>
        (
            await CommandRun.OfAsync(
                new Dictionary<string, string> { ["LOOM_PASSWORD"] = Password },
                "doctor",
                "--user",
                "root",
                "--wait",
                wait,
                "--endpoints",
                node.Endpoint
            )
        ).Output;
}
