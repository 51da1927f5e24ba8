using Loom.Raft;
using Loom.Store.Model;
using Loom.Store.Tests.Backups;
using Loom.TestSupport;
using Microsoft.Extensions.Logging;
using NUnit.Framework;

namespace Loom.Store.Tests.Settings;

/// <summary>S8: a restored or recovered cluster has the settings of the old one, unless an option says otherwise.</summary>
[Category(Tier.Slow)]
internal sealed class RestoredSettingsTests : BackupFolderTest
{
    private string Backup => Path.Combine(Root, "backup");

    [SetUp]
    public async Task SaveAsync()
    {
        await using LoomStore store = await LoomStore.OpenAsync(At("old"));
        await store.Cluster.ChangeSettingAsync("quota", "8GiB");
        await store.Cluster.ChangeSettingAsync("history", "24h");
        await store.Cluster.ChangeSettingAsync("read-leases", "2s,config/");
        await store.PutAsync("a", "1");
        await using Stream archive = await store.Maintenance.OpenBackupAsync();
        await LoomBackup.SaveAsync(archive, Backup);
    }

    [Test]
    public async Task An_option_replaces_its_setting_with_a_warning_and_a_default_replaces_none()
    {
        LoomOptions options = At("new");
        Assert.That(Text((await LoomBackup.RestoreAsync(Backup, options)).Settings), Is.EqualTo("2s,config/ 8GiB 24h"));

        RecordedLog warnings = new(LogLevel.Warning);
        (options.QuotaBytes, options.LoggerFactory) = (4L << 30, warnings);
        await using LoomStore restored = await LoomStore.OpenAsync(options);
        Assert.That(Text(restored.Cluster.Settings), Is.EqualTo("2s,config/ 4GiB 24h"));
        Assert.That(warnings.Lines, Has.Some.Contain("replace these settings of the backup: quota=8GiB."));
    }

    [Test]
    public async Task A_recovered_cluster_keeps_them()
    {
        LoomRecoveryPlan plan = LoomRecoveryPlan.Of([LoomRecovery.Examine(At("old").DataDirectory)], [], "a test");
        await LoomRecovery.RecoverAsync(plan, Backup + ".recovered", At("new"));
        await using LoomStore recovered = await LoomStore.OpenAsync(At("new"));
        Assert.That(Text(recovered.Cluster.Settings), Is.EqualTo("2s,config/ 8GiB 24h"));
    }

    [TestCase("a b", null, "two-datacenters")]
    [TestCase("a a", null, null)]
    [TestCase("a b", "placement-goal", null)]
    public void The_goal_is_kept_unless_a_flag_or_the_list_says_otherwise(string places, string? flag, string? goal)
    {
        Configuration list = new(
            PlacementGoal.Majority,
            [
                .. places
                    .Split(' ')
                    .Select((place, i) => new Member(new((ulong)i + 1), 0, $"m{i}", place, MemberRole.Voter, [], [])),
            ],
            []
        );
        string[] kept = SharedSetting.Kept(
            list with
            {
                Goal = PlacementGoal.TwoDatacenters,
            },
            list,
            new LoomOptions { HasFlag = name => name == flag }
        );
        Assert.That(
            kept.SingleOrDefault(one => one.StartsWith("placement-goal=", StringComparison.Ordinal))?.Split('=')[1],
            Is.EqualTo(goal)
        );
    }

    private static string Text(IEnumerable<ClusterSetting> settings) =>
        string.Join(
            ' ',
            settings.Where(one => one.Name is "read-leases" or "quota" or "history").Select(one => one.Value)
        );

    private LoomOptions At(string name) => new() { DataDirectory = Path.Combine(Root, name) };
}
