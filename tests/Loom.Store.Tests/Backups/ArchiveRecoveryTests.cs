using System.Text.RegularExpressions;
using Loom.Raft.Model;
using Loom.Store.Backups;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.Backups;

/// <summary>A recovery takes the archive's writes, and a cluster that lacks some does not hide them (B6).</summary>
[Category(Tier.Full)]
internal sealed class ArchiveRecoveryTests : BackupFolderTest
{
    private string Old => Options("old").DataDirectory;

    private string Backup => Path.Combine(Root, "new.backup");

    [Test]
    public async Task A_recovery_takes_the_newer_archive_and_an_erase_names_its_encrypted_backup()
    {
        await LoseAsync(laterWrites: 2);
        LoomRecoveryPlan plan = await PlanAsync();
        Assert.That((plan.Obstacle, plan.CommittedRevision), Is.EqualTo((LoomRecoveryObstacle.None, 4)));

        await LoomRecovery.RecoverAsync(plan, Backup, Options("new"));
        await LoomRecovery.RecoverAsync(plan, Backup, Options("new"));
        await using LoomStore store = await LoomStore.OpenAsync(Options("new"));
        Assert.That(store.Status.KeyCount, Is.EqualTo(3));
        await BackedUpAsync(store);
        Assert.That(File.ReadAllBytes(Backup).AsSpan().IndexOf(Secret), Is.EqualTo(-1));
        Assert.That(
            (await store.Maintenance.EraseAsync()).OtherCopies,
            Is.SupersetOf(new[] { $"{Backup} on default", $"{Old} on default" })
        );
    }

    [Test]
    public async Task A_directory_that_has_all_archived_writes_is_chosen_and_continues_the_archive()
    {
        await LoseAsync(laterWrites: 0);
        LoomRecoveryPlan plan = await PlanAsync("the only member");
        Assert.That(plan.NewerArchive, Is.Null);

        await LoomRecovery.RecoverAsync(plan, Backup, Options("new"));
        await using LoomStore store = await LoomStore.OpenAsync(Options("new"));
        await BackedUpAsync(store);
    }

    [Test]
    public async Task A_damaged_archive_counts_up_to_the_damage_if_the_operator_accepts_that([Values] bool isHole)
    {
        await LoseAsync(laterWrites: 3);
        ArchiveFile[] pieces = [.. Archived().Where(file => file.Last > file.After)];
        if (isHole)
        {
            File.Delete(PathOf(pieces[^2]));
        }
        else
        {
            foreach (ArchiveFile file in Archived().Where(file => file.Last >= pieces[^2].Last))
            {
                await File.WriteAllTextAsync(PathOf(file), "damaged");
            }
        }

        Assert.That((await PlanAsync()).Obstacle, Is.EqualTo(LoomRecoveryObstacle.OpenArchive));
        LoomRestoreReport made = await LoomRecovery.RecoverAsync(await PlanAsync("a test"), Backup, Options("new"));
        Assert.That(made.Backup.KeyCount, Is.EqualTo(2));
    }

    [Test]
    public async Task An_archive_that_cannot_be_read_stops_the_recovery([Values("key", "folder")] string missing)
    {
        await LoseAsync(laterWrites: 1);
        Directory.Move(missing == "key" ? KeyFile : Folder, Path.Combine(Root, "away"));
        Assert.That((await PlanAsync("a test")).Obstacle, Is.EqualTo(LoomRecoveryObstacle.OpenArchive));
    }

    /// <summary>The old copy starts again, and takes fewer or more writes than the archive has had since.</summary>
    [Test]
    public async Task A_directory_and_an_archive_that_each_have_other_writes_stop_the_recovery(
        [Values(1, 12)] int writes
    )
    {
        await LoseAsync(laterWrites: 6);
        await using (LoomStore rolledBack = await LoomStore.OpenAsync(Options("old")))
        {
            for (int i = 0; i < writes; i++)
            {
                await rolledBack.PutAsync($"since{i}", i);
            }
        }

        LoomRecoveryPlan plan = await PlanAsync("a test");

        Assert.That(plan.Obstacle, Is.EqualTo(LoomRecoveryObstacle.ForkedArchive));
        Assert.That(plan.HasQuorum, Is.False);
        await Assert.ThatAsync(
            () => LoomRecovery.RecoverAsync(plan, Backup, Options("new")),
            Throws.Exception.Message.Contains("that the other lacks")
        );
    }

    [Test]
    public async Task No_second_cluster_is_made_while_the_first_writes_its_archive()
    {
        await LoseAsync(laterWrites: 1);
        LoomRecoveryPlan plan = await PlanAsync();
        await using LoomStore alive = await LoomStore.OpenAsync(Options());
        await BackedUpAsync(alive);

        await Assert.ThatAsync(
            () => LoomRecovery.RecoverAsync(plan, Backup, Options("new")),
            Throws.Exception.Message.Contains("still writes")
        );
    }

    /// <summary>The cluster lacks a single entry, whose index it has used again.</summary>
    [Test]
    public async Task A_cluster_that_lacks_archived_writes_waits_for_the_operator_and_both_ways_out_work(
        [Values] bool isRecovered,
        [Values] bool givesUp
    )
    {
        await LoseAsync(laterWrites: 1);
        LoomOptions options = Options(isRecovered ? "new" : "old");
        if (isRecovered)
        {
            LoomRecoveryPlan blind = LoomRecoveryPlan.Of([LoomRecovery.Examine(Old)], [], "a test");
            await LoomRecovery.RecoverAsync(blind, Backup, options);
        }

        string[] before = Names();
        string advice;
        Revision seen;
        LoomStatus interim;
        await using (LoomStore store = await LoomStore.OpenAsync(options))
        {
            seen = await store.PutAsync("since", 1);
            await Wait.UntilAsync(() => store.Replica.Archive!.IsAhead);
            interim = store.Status;
            advice = interim.Warnings.Single();
        }

        Assert.That(Names(), Is.EqualTo(before));
        string Advised(string flag) => Regex.Match(advice, $@"{flag} (\S*\w)").Groups[1].Value;
        if (givesUp)
        {
            options.IgnoreBackupsOf = [Advised("--ignore-backups-of")];
        }
        else
        {
            options = Options("restored");
            options.RestoreFrom = Advised("--restore-from");
            options.ReplacesCluster = Advised("--replaces");
            options.RestoreRevisionBump = long.Parse(Advised("--restore-bump-revision"), provider: null);
        }

        await using LoomStore chosen = await LoomStore.OpenAsync(options);
        await BackedUpAsync(chosen);
        Assert.That(chosen.Get("later0"u8.ToArray()) is null, Is.EqualTo(givesUp));
        Assert.That(chosen.Status.Revision.Number, Is.GreaterThanOrEqualTo(seen.Number));
        Assert.That(chosen.Status.Epoch, Is.EqualTo(interim.Epoch + (givesUp ? 0 : 1)));
        Assert.That(advice, Does.Not.Contain("erase"));
    }

    /// <summary>The recovered cluster has archived in another folder, as members with local folders do, and has erased.</summary>
    [Test]
    public async Task The_advised_restore_replaces_the_recovered_cluster_too_and_names_its_erase()
    {
        await LoseAsync(laterWrites: 1);
        LoomOptions options = Options("new");
        await LoomRecovery.RecoverAsync(
            LoomRecoveryPlan.Of([LoomRecovery.Examine(Old)], [], "a test"),
            Backup,
            options
        );
        options.BackupDirectory = Path.Combine(Root, "local");
        await using (LoomStore store = await LoomStore.OpenAsync(options))
        {
            await store.DeleteAsync("secret");
            await store.Maintenance.EraseAsync();
            await BackedUpAsync(store);
        }

        string advice;
        EarlierCluster recovered;
        await using (LoomStore store = await LoomStore.OpenAsync(Options("new")))
        {
            await Wait.UntilAsync(() => store.Replica.Archive!.IsAhead);
            advice = store.Status.Warnings.Single();
            recovered = new(store.Status.Raft.ClusterId, store.Replica.Lineage!.TokenProof);
        }

        string Advised(string flag) => Regex.Match(advice, $@"{flag} (\S*\w)").Groups[1].Value;
        options.DataDirectory = Options("restored").DataDirectory;
        options.ReplacesCluster = Advised("--replaces");
        options.RestoreWithErased = advice.Contains("add --restore-with-erased", StringComparison.Ordinal);
        LoomRestoreOptions restore = new()
        {
            RevisionBump = long.Parse(Advised("--restore-bump-revision"), provider: null),
        };
        LoomRestoreReport report = await LoomBackup.RestoreAsync(Advised("--restore-from"), options, restore);

        Assert.That(report.Warnings(), Has.One.Contains("run: loom erase"));
        await using LoomStore restored = await LoomStore.OpenAsync(options);
        await BackedUpAsync(restored);
        Assert.That(restored.Replica.Lineage!.Earlier, Does.Contain(recovered), "what makes its members stop");
    }

    private async Task<LoomRecoveryPlan> PlanAsync(string? acceptRisk = null)
    {
        LoomSurvivor left = LoomRecovery.Examine(Old);
        SurvivingArchive archive = await SurvivingArchive.ExamineAsync(
            left.Archive!,
            place => new BackupFolder(place),
            left.ClusterId,
            default
        );
        return LoomRecoveryPlan.Of([left], [], acceptRisk, [archive]);
    }

    /// <summary>Leaves a copy of the directory with one key, and an archive with a piece for each later write.</summary>
    private async Task LoseAsync(int laterWrites)
    {
        LoomOptions options = Options();
        options.ArchivePace = Fast with { UpkeepRounds = int.MaxValue };
        await using LoomStore store = await LoomStore.OpenAsync(options);
        await store.PutAsync("secret"u8.ToArray(), Secret);
        await BackedUpAsync(store);
        Interop.Run("cp", ["-a", options.DataDirectory, Old]);
        for (int i = 0; i < laterWrites; i++)
        {
            await store.PutAsync($"later{i}", i);
            await BackedUpAsync(store);
        }
    }
}
