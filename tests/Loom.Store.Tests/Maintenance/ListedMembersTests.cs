using Loom.Raft;
using Loom.Store.Maintenance;
using Loom.Store.Tests.Hosting;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.Maintenance;

/// <summary>
/// Goal: a list of members that a used data directory ignores is told at the start, and each way on that the line names
/// works.
/// </summary>
internal sealed class ListedMembersTests
{
    private static readonly string[] Names = ["n1", "n2", "n3"];
    private ClusterLayout layout = null!;
    private InitialMember[] three = [];

    [SetUp]
    public void MakeFolder()
    {
        layout = new ClusterLayout(Names);
        three = [.. layout.Members];
    }

    [TearDown]
    public void RemoveFolder() => layout.Dispose();

    /// <summary>
    /// Each server was started without its list, formed a cluster of one and took writes. Then the list is given.
    /// </summary>
    [Test]
    [Category(Tier.Full)]
    public async Task Members_that_began_alone_are_told_so_and_become_one_cluster_of_a_backup()
    {
        string backup = Path.Combine(layout.Root, "backup");
        ulong kept = 0;
        foreach (string name in Names)
        {
            await using LoomStore alone = await LoomStore.OpenAsync(
                new LoomOptions { Name = name, DataDirectory = layout.DirectoryOf(name) }
            );
            await alone.PutAsync("k"u8.ToArray(), "v"u8.ToArray());
            if (name == "n1")
            {
                await using Stream stream = await alone.Maintenance.OpenBackupAsync();
                await LoomBackup.SaveAsync(stream, backup);
                kept = alone.Status.ClusterId;
            }
        }

        Assert.That(
            await StartAllAsync("", Is.Null),
            Does.Contain("belongs to a cluster of n1. The list of members (n1, n2, n3) differs and is ignored")
                .And.Contain("belongs to a cluster of n3.")
        );
        Assert.That(await StartAllAsync("empty-", Is.Null), Is.Empty);
        foreach (string name in Names)
        {
            await LoomBackup.RestoreAsync(backup, Options(name, "restored-", null), new() { ReplacesCluster = kept });
        }

        Assert.That(await StartAllAsync("restored-", Is.Not.Null), Is.Empty);
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_changed_address_is_told_with_the_one_that_counts()
    {
        await StartAllAsync("", Is.Null);
        string before = three[2].PeerUrls[0];
        three[2] = three[2] with { PeerUrls = ["https://127.0.0.1:1"] };
        using WarningLines warnings = new();
        await using LoomStore store = await LoomStore.OpenAsync(Options("n1", "", warnings));
        Assert.That(
            warnings.Text,
            Does.Contain(
                $"The list of members has n3@n3=https://127.0.0.1:1, and the cluster has n3@n3={before}. The cluster's own entry counts"
            )
        );
    }

    [Test]
    [Category(Tier.Full)]
    public async Task A_goal_that_the_cluster_was_not_formed_with_is_told()
    {
        await StartAllAsync("", Is.Null);
        using WarningLines warnings = new();
        LoomOptions options = Options("n1", "", warnings);
        options.PlacementGoal = PlacementGoal.TwoDatacenters;
        await using LoomStore store = await LoomStore.OpenAsync(options);
        Assert.That(warnings.Text, Does.Contain("placement-goal is 'majority', not 'two-datacenters'"));
        Assert.That(store.Status.Configuration.Goal, Is.EqualTo(PlacementGoal.Majority));
    }

    /// <summary>The stray server n3 has formed its own cluster, and n1 and n2 are a working one.</summary>
    [Test]
    [Category(Tier.Slow)]
    public async Task Only_the_cluster_that_lacks_most_listed_members_is_not_ready()
    {
        InitialMember[] all = three;
        three = all[..2];
        await using (LoomStore first = await LoomStore.OpenAsync(Options("n1", "", null)))
        await using (LoomStore second = await LoomStore.OpenAsync(Options("n2", "", null)))
        {
            await second.PutAsync("k", "v");
        }

        three = [];
        await (await LoomStore.OpenAsync(Options("n3", "", null))).DisposeAsync();
        three = all;
        await using LoomStore n3 = await LoomStore.OpenAsync(Options("n3", "", null));
        await Wait.UntilAsync(() => Readiness.Refusal(n3, isStopping: false) is null);
        await using LoomStore n1 = await LoomStore.OpenAsync(Options("n1", "", null));
        await using LoomStore n2 = await LoomStore.OpenAsync(Options("n2", "", null));

        await Wait.UntilAsync(() =>
            n3.Status.Problem?.Contains("n1, n2 of another cluster", StringComparison.Ordinal) == true
        );
        await n1.PutAsync("k", "v");
        Assert.That(new[] { n1.Status.Problem, n2.Status.Problem }, Has.All.Null);
    }

    [Test]
    public void Each_member_that_differs_is_named()
    {
        Configuration cluster = ClusterOf("n1", "n2", "n3");
        three = [.. three.Select(member => member with { PeerUrls = [$"http://{member.Name}:1"] })];
        Assert.That(
            ListedMembers.Contradiction(Options("n1", "", null), cluster),
            Does.Contain("has n2@n2=http://n2:1").And.Contain("has n3@n3=http://n3:1")
        );
    }

    /// <summary>It reads the log from its beginning, and there the cluster was another one.</summary>
    [Test]
    public void A_member_that_joins_is_not_told_of_a_cluster_of_long_ago() =>
        Assert.That(ListedMembers.Contradiction(Options("n3", "", null), ClusterOf("n1", "old")), Is.Null);

    /// <summary>As etcd's lists are: they name no datacenter.</summary>
    [Test]
    public void A_list_without_datacenters_contradicts_none() =>
        Assert.That(ListedMembers.Contradiction(Options("n3", "", null), ClusterOf("n1", "n2", "n3")), Is.Null);

    [Test]
    public void A_preferred_datacenter_that_the_cluster_does_not_have_is_told()
    {
        LoomOptions options = Options("n3", "", null);
        options.PreferredDatacenters = ["east"];
        Assert.That(PreferredDatacenterCheck.Unknown(options, ClusterOf("n1", "n3")), Is.Null);

        options.PreferredDatacenters = ["east", "wset"];
        Assert.That(
            PreferredDatacenterCheck.Unknown(options, ClusterOf("n1", "n3")),
            Does.Contain("stand in wset ").And.Contain("The members are in east.")
        );
        Assert.That(PreferredDatacenterCheck.Unknown(options, ClusterOf("n1")), Is.Null, "it joins");
    }

    private Configuration ClusterOf(params string[] names) =>
        new(
            PlacementGoal.Majority,
            [
                .. names.Select(
                    (name, i) =>
                        new Member(
                            new MemberId((ulong)i + 1),
                            1,
                            name,
                            "east",
                            MemberRole.Voter,
                            [.. three.Where(member => member.Name == name).SelectMany(member => member.PeerUrls)],
                            []
                        )
                ),
            ],
            []
        );

    private LoomOptions Options(string name, string prefix, WarningLines? warnings) =>
        new()
        {
            Name = name,
            DataDirectory = layout.DirectoryOf(prefix + name),
            InitialCluster = three,
            RequestTimeout = TimeSpan.FromMinutes(1),
            ClusterToken = prefix.Length == 0 ? "loom-cluster" : prefix,
            LoggerFactory = warnings,
        };

    /// <summary>
    /// Starts the three with their list, looks for a key at each where they are one cluster, and gives what they warned
    /// of.
    /// </summary>
    private async Task<string> StartAllAsync(string prefix, NUnit.Framework.Constraints.IResolveConstraint key)
    {
        using WarningLines warnings = new();
        List<LoomStore> stores = new();
        try
        {
            foreach (string name in Names)
            {
                stores.Add(await LoomStore.OpenAsync(Options(name, prefix, warnings)));
            }

            string told = warnings.Text;
            if (!told.Contains("belongs to a cluster", StringComparison.Ordinal))
            {
                Assert.That(await stores[2].GetAsync("k"u8.ToArray(), ReadConsistency.Linearizable), key);
                await Wait.UntilAsync(() =>
                    stores.TrueForAll(store => Readiness.Refusal(store, isStopping: false) is null)
                );
            }
            else
            {
                await Wait.UntilAsync(() =>
                    stores.TrueForAll(store =>
                        Readiness
                            .Refusal(store, isStopping: false)
                            ?.Contains("of another cluster", StringComparison.Ordinal) == true
                    )
                );
            }

            return string.Join(
                '\n',
                told.Split('\n').Where(line => line.Contains("list of members", StringComparison.Ordinal))
            );
        }
        finally
        {
            await Task.WhenAll(stores.Select(store => store.DisposeAsync().AsTask()));
        }
    }
}
