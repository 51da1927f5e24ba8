using System.Globalization;
using Loom.Scenarios.Processes;
using Loom.Scenarios.Workload;
using Loom.Store.Inspection;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Scenarios;

/// <summary>
/// N5 with real processes: members are started again under other addresses, with nothing but their flags, while clients
/// write. All members show the new addresses, and no acknowledged write is lost.
/// MovedMembersTests of Loom.Raft shows the rule with members in one process.
/// </summary>
[Category(Tier.Full)]
public sealed class MovedMembersTests
{
    private string root = "";

    [SetUp]
    public void MakeRoot()
    {
        root = Directory.CreateTempSubdirectory("loom-moved-").FullName;
    }

    [TearDown]
    public void RemoveRoot()
    {
        if (root.Length > 0)
        {
            Directory.Delete(root, recursive: true);
        }
    }

    [Test]
    public Task One_member_moves() => RunAsync(21, async cluster =>
        {
            MemberProcess member = cluster.Members[0];
            await member.TerminateAsync();
            member.PeerUrl = Url("http", FreePorts.Take());
            cluster.Start(member);
        });

    [Test]
    public Task All_members_move_at_once() => RunAsync(22, async cluster =>
        {
            await Task.WhenAll(cluster.Members.Select(member => member.TerminateAsync()));
            foreach ((MemberProcess member, int port) in cluster.Members.Zip(FreePorts.Take(3)))
            {
                member.PeerUrl = Url("http", port);
            }

            foreach (MemberProcess member in cluster.Members)
            {
                cluster.Start(member);
            }
        });

    /// <summary>First each member gets a certificate, then each gets its https address.</summary>
    [Test]
    public Task Members_go_from_http_to_https_one_after_the_other() => RunAsync(23, async cluster =>
        {
            foreach (MemberProcess member in cluster.Members)
            {
                member.Options = ["--peer-auto-tls"];
                await RestartAsync(cluster, member);
            }

            foreach (MemberProcess member in cluster.Members)
            {
                member.PeerUrl = member.PeerUrl.Replace("http:", "https:", StringComparison.Ordinal);
                await RestartAsync(cluster, member);
            }
        });

    private static string Url(string scheme, int port) =>
        string.Create(CultureInfo.InvariantCulture, $"{scheme}://127.0.0.1:{port}");

    private static async Task RestartAsync(ProcessCluster cluster, MemberProcess member)
    {
        await member.TerminateAsync();
        cluster.Start(member);
        await WaitUntilShownAsync(cluster);
    }

    /// <summary>All members serve, and show for each the address that it was started with.</summary>
    private static async Task WaitUntilShownAsync(ProcessCluster cluster)
    {
        await cluster.UntilAsync(() => IsShownAsync(cluster));
        await cluster.WaitUntilServingAsync();
    }

    private static async Task<bool> IsShownAsync(ProcessCluster cluster)
    {
        MemberReport?[] all = await Task.WhenAll(cluster.Members.Select(cluster.StatusAsync));
        return all.All(status =>
            status is not null
            && cluster.Members.All(node =>
                status.Members.Single(member => member.Name == node.Name).PeerUrls.SequenceEqual([node.PeerUrl])
            )
        );
    }

    private async Task RunAsync(int seed, Func<ProcessCluster, Task> move)
    {
        using ProcessCluster cluster = await Clusters.ThreeAsync(root);
        using ScenarioWorkload workload = new(cluster, seed);
        workload.Start();
        await Task.Delay(TimeSpan.FromSeconds(1));
        await move(cluster);
        await WaitUntilShownAsync(cluster);
        await Task.Delay(TimeSpan.FromSeconds(1));
        await workload.StopAsync();
        await ScenarioVerdict.CheckAsync(cluster, workload);
    }
}
