using Loom.Raft;
using Loom.Store.Tests.Hosting;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.Settings;

/// <summary>E13: a setting changes while the store runs, takes effect, and outlives the process.</summary>
[TestFixture]
public sealed class ChangeSettingTests
{
    private static readonly byte[] Key = "key"u8.ToArray();

    private string root = "";

    [SetUp]
    public void CreateDirectory() => root = Directory.CreateTempSubdirectory("loom-settings").FullName;

    [TearDown]
    public void DeleteDirectory() => Directory.Delete(root, recursive: true);

    [Test]
    [Category(Tier.Slow)]
    public async Task A_lower_quota_refuses_puts_as_the_dry_run_says_and_a_higher_one_takes_them_again()
    {
        await using LoomStore store = await OpenAsync();
        await store.PutAsync(Key, new byte[200_000]);

        SettingChange tried = await store.Cluster.PreviewSettingAsync("quota", "102400");
        Assert.That((tried.OldValue, tried.NewValue), Is.EqualTo(("2GiB", "100KiB")));
        Assert.That(tried.Effect, Does.Contain("dropped for good").And.EndWith("until the state is below 90 KiB."));
        await store.PutAsync("other"u8.ToArray(), Key);

        await store.Cluster.ChangeSettingAsync("quota", "100KiB");
        LoomException? full = await Assert.ThrowsAsync<LoomException>(async () => await store.PutAsync(Key, Key));
        Assert.That(full!.Code, Is.EqualTo(LoomErrorCode.NoSpace));
        await Wait.UntilAsync(() => store.Status.Alarms.Count > 0);

        await store.Cluster.ChangeSettingAsync("quota", "none");
        await Wait.UntilAsync(() => store.Status.Alarms.Count == 0);
        await store.PutAsync(Key, Key);
        Assert.That(store.Status.QuotaBytes, Is.Zero);
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_shorter_history_compacts_what_the_dry_run_names()
    {
        await using LoomStore store = await OpenAsync();
        for (int i = 0; i < 10; i++)
        {
            await store.PutAsync(Key, Key);
        }

        Assert.That(
            (await store.Cluster.PreviewSettingAsync("history", "3-revisions")).Effect,
            Does.StartWith("The 7 revisions before revision 8 are compacted for good")
        );
        SettingChange made = await store.Cluster.ChangeSettingAsync("history", "1s");
        Assert.That(made.Effect, Does.StartWith("History older than 1s is compacted for good"));
        await Wait.UntilAsync(() => store.Status.CompactRevision.Number == 11);
    }

    [Test]
    public async Task A_start_with_other_options_keeps_the_settings_and_gets_one_warning()
    {
        await using (LoomStore first = await OpenAsync())
        {
            await first.Cluster.ChangeSettingAsync("history", "all");
        }

        using WarningLines warnings = new();
        await using LoomStore store = await OpenAsync(new() { QuotaBytes = 1 << 20, LoggerFactory = warnings });
        await store.Cluster.ChangeSettingAsync("read-leases", "on");
        await store.PutAsync(Key, new byte[1 << 20]);

        // The maintenance loop compares the options, at a time of its own.
        await Wait.UntilAsync(() => warnings.Text.Contains("overrule", StringComparison.Ordinal));
        Assert.That(
            warnings.Text.Split('\n').Where(line => line.Contains("overrule", StringComparison.Ordinal)),
            Has.Exactly(1).Items.And.All.Contains("quota is '2GiB', not '1MiB'").And.None.Contains("history")
        );
    }

    [TestCase("quota", "0", "'0' is not a value of quota. Nothing was changed. Use none, or bytes")]
    [TestCase("quota", "9000000000TiB", "Use none, or bytes")]
    [TestCase("history", "24", "Use all, a duration")]
    [TestCase("history", "0-revisions", "Use all, a duration")]
    [TestCase("read-leases", "400ms", "Use at least 500ms")]
    [TestCase("read-leases", "1m", "at most 50s")]
    [TestCase("autopilot-failover-delay", "10ms", "from 1s")]
    [TestCase("feature-level", "99", "is not a value of feature-level")]
    [TestCase("preferred-datacenters", "mars", "No member is in the datacenter mars")]
    [TestCase("placement-goal", "two-datacenters", "keeps placement-goal as it is: all voters stand in one")]
    [TestCase("colour", "red", "no setting 'colour'. Nothing was changed. Its settings are: read-leases,")]
    [Category(Tier.Slow)]
    public async Task A_wrong_change_says_what_to_do_and_changes_nothing(string name, string value, string text)
    {
        await using LoomStore store = await OpenAsync();
        IReadOnlyList<ClusterSetting> before = store.Cluster.Settings;

        LoomException? refused = await Assert.CatchAsync<LoomException>(async () =>
            await store.Cluster.ChangeSettingAsync(name, value)
        );
        Assert.That(refused!.Message, Does.Contain(text));
        Assert.That(refused.Outcome, Is.EqualTo(WriteOutcome.NotApplied));
        await Assert.ThatAsync(
            () => store.Cluster.PreviewSettingAsync(name, value),
            Throws.Exception.Message.EqualTo(refused.Message)
        );
        Assert.That(store.Cluster.Settings, Is.EqualTo(before));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_change_through_any_member_reaches_all_and_settles_what_their_options_left_open()
    {
        await using InProcessCluster<LoomStore> cluster = await StoreKind.StartThreeAsync(options =>
            options.QuotaBytes = options.Name == "m0" ? 1 << 30 : 0
        );
        Assert.That(Find(cluster[0], "quota"), Is.EqualTo(("1GiB", false)));
        Assert.That(Find(cluster[1], "quota"), Is.EqualTo(("2GiB", false)));

        (string Name, string Value)[] changes =
        [
            ("quota", "3GiB"),
            ("placement-goal", "two-datacenters"),
            ("read-leases", "2s"),
        ];
        for (int i = 0; i < 3; i++)
        {
            (string name, string value) = changes[i];
            await ChangeAsync(cluster[i], name, value);
            Assert.That(Find(cluster[i], name), Is.EqualTo((value, true)));
            await Wait.UntilAsync(() => Enumerable.Range(0, 3).All(m => Find(cluster[m], name) == (value, true)));
        }

        Assert.That(cluster[0].Status.QuotaBytes, Is.EqualTo(3L << 30));
        await ChangeAsync(cluster[0], "preferred-datacenters", "dc1, dc0,dc1");
        Assert.That(Find(cluster[0], "preferred-datacenters"), Is.EqualTo(("dc1,dc0", true)));
    }

    /// <summary>b1 holds the step from one goal to the other. It cannot know which goal a1 and a2 went on with.</summary>
    [TestCase(PlacementGoal.TwoDatacenters, false, false)]
    [TestCase(PlacementGoal.TwoDatacenters, true, true)]
    [TestCase(PlacementGoal.Majority, true, true)]
    public void A_recovery_trusts_no_goal_that_was_being_changed(PlacementGoal goal, bool isJoint, bool mayLackWrites)
    {
        Member[] members =
        [
            .. ((string[])["a1", "a2", "b1"]).Select(
                (name, i) => new Member(new MemberId((ulong)i + 1), 1, name, name[..1], MemberRole.Voter, [], [])
            ),
        ];
        LoomSurvivor b1 = new()
        {
            Path = "b1",
            Name = "b1",
            Machine = "b",
            Member = members[2].Id,
            KnowsMembers = true,
            Configuration = new Configuration(goal, members, isJoint ? [.. members.Select(m => m.Id)] : []) { },
        };
        Assert.That(new SurvivingVoters(b1, [b1]).OthersCanCommit, Is.EqualTo(mayLackWrites));
    }

    /// <summary>On a busy machine, the cluster may be without a quorum for a moment, or miss a voter.</summary>
    private static Task<LoomException?> ChangeAsync(LoomStore store, string name, string value) =>
        Wait.UntilAsync(
            async () =>
            {
                try
                {
                    await store.Cluster.ChangeSettingAsync(name, value);
                    return null;
                }
                catch (LoomException failed) when (failed.IsTransient || failed is MembershipException)
                {
                    return failed;
                }
            },
            failed => failed is null
        );

    private static (string Value, bool IsShared) Find(LoomStore store, string name) =>
        store.Cluster.Settings.Where(one => one.Name == name).Select(one => (one.Value, one.IsClusterWide)).Single();

    private async Task<LoomStore> OpenAsync(LoomOptions? options = null)
    {
        options ??= new LoomOptions();
        (options.DataDirectory, options.RequestTimeout) = (Path.Combine(root, "data"), TimeSpan.FromMinutes(1));
        LoomStore store = await LoomStore.OpenAsync(options);
        return store;
    }
}
