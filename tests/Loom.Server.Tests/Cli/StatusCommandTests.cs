using System.Text.Json;
using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.Server.Tests.Cli;

[TestFixture]
[Category(Tier.Slow)]
internal sealed class StatusCommandTests
{
    /// <summary>
    /// Embedding is the main use: a member without a client port cannot be asked, and is well all the same as long as
    /// others hear it.
    /// </summary>
    [Test]
    [Category(Tier.Full)]
    public async Task An_embedded_member_is_not_taken_for_a_dead_one()
    {
        await using InProcessCluster<ServeRun> cluster = ServeKind.NewThree();
        cluster.Start(0);
        cluster.Start(1);
        LoomStore embedded = await LoomStore.OpenAsync(
            new LoomOptions
            {
                Name = cluster.Names[2],
                DataDirectory = cluster.At("embedded"),
                ClusterToken = "loom-cluster",
                InitialCluster = cluster.Layout.Members,
            }
        );
        await cluster.WaitUntilReadyAsync();
        await embedded.PutAsync("a"u8.ToArray(), "1"u8.ToArray());
        (string role, int losses) = await StatusAsync(cluster, status => status.Losses > 0);
        Assert.That((role, losses), Is.EqualTo(("voter, no client port", 1)).Or.EqualTo(("leader", 1)));

        // Once it is gone it is counted as gone.
        await embedded.DisposeAsync();
        (role, losses) = await StatusAsync(cluster, status => status.Losses == 0);
        Assert.That((role, losses), Is.EqualTo(("voter, no response", 0)));
    }

    /// <summary>Only the leader changes votes, and any member can be asked.</summary>
    [Test]
    [Category(Tier.Full)]
    public async Task Any_member_finds_out_what_the_leader_does_about_lost_voters()
    {
        await using InProcessCluster<ServeRun> cluster = ServeKind.NewThree();
        cluster.Start(0);
        cluster.Start(1);
        cluster.Start(2);
        await cluster.WaitUntilReadyAsync();
        for (int member = 0; member < 3; member++)
        {
            // A leader looks around a moment after it was elected.
            string endpoint = cluster.Endpoint(member);
            _ = await Wait.UntilAsync(
                () => CommandRun.OfAsync("status", "-o", "json", "--endpoints", endpoint),
                run =>
                    run.Output.Contains(
                        "\"autopilot\":\"Nothing to do: every voter is heard.",
                        StringComparison.Ordinal
                    )
            );
        }
    }

    [TestCase("status", "this server speaks etcd's API but is no Loom node")]
    [TestCase("doctor", "is no node of Loom")]
    public async Task A_real_etcd_is_known_by_its_status_code(string command, string problem)
    {
        using EtcdProcess etcd = await EtcdProcess.StartAsync();
        CommandRun run = await CommandRun.OfAsync(command, "--endpoints", etcd.Endpoint, "--timeout", "60s");
        Assert.That(run.Error, Does.Contain(problem));
    }

    private static async Task<(string Role, int Losses)> StatusAsync(
        InProcessCluster<ServeRun> cluster,
        Func<(string Role, int Losses), bool> isSo
    )
    {
        (string Role, int Losses) status = default;
        for (int i = 0; i < 600; i++)
        {
            CommandRun run = await CommandRun.OfAsync("status", "-o", "json", "--endpoints", cluster.Endpoint(0));
            using JsonDocument json = JsonDocument.Parse(run.Output);
            JsonElement member = json
                .RootElement.GetProperty("members")
                .EnumerateArray()
                .Single(m => m.GetProperty("name").GetString() == cluster.Names[2]);
            status = (
                member.GetProperty("state").GetString()!,
                json.RootElement.GetProperty("further_voters_that_may_be_lost").GetInt32()
            );
            if (isSo(status))
            {
                break;
            }

            await Task.Delay(100);
        }

        return status;
    }
}
