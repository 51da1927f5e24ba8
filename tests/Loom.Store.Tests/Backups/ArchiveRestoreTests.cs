using System.Text.RegularExpressions;
using Loom.Store.Backups;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.Backups;

/// <summary>The reader gives exactly the state that was asked for, or refuses (B3, B4). Real stores on real disks.</summary>
[Category(Tier.Slow)]
internal sealed class ArchiveRestoreTests : BackupFolderTest
{
    [Test]
    public async Task A_restore_to_a_time_has_the_hash_that_the_cluster_had_then()
    {
        List<(DateTimeOffset Time, HashResult Hash)> moments = [];
        await using LoomStore store = await LoomStore.OpenAsync(Options());
        for (int round = 0; round < 3; round++)
        {
            await store.PutAsync("secret"u8.ToArray(), Secret);
            await BackedUpAsync(store);
            await Task.WhenAll(Enumerable.Range(0, 200).Select(i => store.PutAsync($"k{i}", round)));
            await store.Maintenance.CompactAsync(store.Status.Revision);
            await store.DeleteAsync($"k{round}");
            moments.Add((await BetweenWritesAsync(), await store.Maintenance.ComputeHashAsync()));
        }

        await Wait.UntilAsync(() => store.Replica.Archive!.Until > moments[^1].Time);
        foreach ((DateTimeOffset time, HashResult hash) in moments)
        {
            LoomOptions copy = Options($"copy-{hash.Revision}");
            await LoomBackup.RestoreAsync(Folder, copy, new() { Time = time, RevisionBump = 0 });
            await using LoomStore restored = await LoomStore.OpenAsync(copy);
            Assert.That(await restored.Maintenance.ComputeHashAsync(), Is.EqualTo(hash));
        }

        await store.DisposeAsync();
        Assert.That(
            Directory.GetFiles(Folder).Select(file => File.ReadAllBytes(file).AsSpan().IndexOf(Secret)),
            Has.All.EqualTo(-1)
        );
    }

    [Test]
    public async Task A_piece_that_is_missing_or_wrong_is_refused_and_the_advised_time_is_restored(
        [Values("missing", "flipped", "cut", "renamed", "of another history")] string fault
    )
    {
        ArchiveFile[] pieces = await WriteAndCloseAsync();
        string path = PathOf(pieces[^2]);
        byte[] bytes = await File.ReadAllBytesAsync(path);
        switch (fault)
        {
            case "missing":
                File.Delete(path);
                break;
            case "flipped":
                bytes[100] ^= 1;
                await File.WriteAllBytesAsync(path, bytes);
                break;
            case "cut":
                await File.WriteAllBytesAsync(path, bytes[..^30]);
                break;
            case "renamed":
                File.Copy(PathOf(pieces[^3]), path, overwrite: true);
                break;
            default:
                await RewriteAsync(pieces[^2], batch => batch with { Previous = batch.Previous with { Leader = 1 } });
                break;
        }

        LoomException? refusal = await Assert.ThrowsAsync<LoomException>(() =>
            LoomBackup.RestoreAsync(Folder, Options("restored"))
        );
        Assert.That(refusal, ErrorCode.Is(LoomErrorCode.Corruption));
        LoomOptions advised = Options("restored");
        advised.RestoreAt = Regex.Match(refusal!.Message, @"until (\S+Z)").Groups[1].Value;
        Assert.That((await LoomBackup.RestoreAsync(Folder, advised)).Backup.KeyCount, Is.EqualTo(3));
    }

    [Test]
    public async Task A_wrong_hash_is_refused_unless_a_later_one_proves_the_state()
    {
        ArchiveFile[] pieces = await WriteAndCloseAsync();
        await RewriteAsync(pieces[^2], batch => batch with { Hash = 1 });
        Assert.That((await LoomBackup.TestRestoreAsync(Folder, Keys)).KeyCount, Is.EqualTo(5));

        await RewriteAsync(pieces[^1], batch => batch with { Hash = 1 });
        await Assert.ThatAsync(
            () => LoomBackup.TestRestoreAsync(Folder, Keys),
            Throws.Exception.Message.Contains("give another state")
        );
    }

    [Test]
    public async Task What_the_archive_does_not_have_is_refused()
    {
        ArchiveFile[] pieces = await WriteAndCloseAsync();
        (LoomRestoreOptions Wish, string Error)[] cases =
        [
            (new() { Time = DateTimeOffset.UtcNow.AddSeconds(1) }, "does not reach"),
            (new() { Time = DateTimeOffset.UtcNow.AddHours(-1) }, "does not reach"),
            (new() { Revision = new Revision(7) }, "does not reach"),
            (new() { ReplacesCluster = 0xC1 }, "and not to c1"),
            (new() { ReplacesCluster = pieces[0].Cluster, RevisionBump = 0 }, "must raise the revision"),
        ];

        foreach ((LoomRestoreOptions wish, string error) in cases)
        {
            await Assert.ThatAsync(
                () => LoomBackup.RestoreAsync(Folder, Options("restored"), wish),
                Throws.Exception.Message.Contains(error)
            );
        }

        Assert.That(
            (await LoomBackup.RestoreAsync(Folder, Options("restored"), new() { Revision = new Revision(4) }))
                .Backup
                .KeyCount,
            Is.EqualTo(3)
        );
    }

    /// <summary>The cluster may be lost before the base that follows an erase, so that only a piece has it.</summary>
    [Test]
    [Category(Tier.Full)]
    public async Task A_state_from_before_an_erase_is_restored_only_if_the_operator_says_so([Values] bool hasNewBase)
    {
        LoomRestoreOptions before;
        LoomRestoreOptions after;
        string single = Path.Combine(Folder, "monday.backup");
        await using (LoomStore store = await LoomStore.OpenAsync(Options()))
        {
            before = new() { Revision = await store.PutAsync("person"u8.ToArray(), Secret) };
            await BackedUpAsync(store);
            await using (Stream backup = await store.Maintenance.OpenBackupAsync())
            {
                await LoomBackup.SaveAsync(backup, single, new() { EncryptionKeys = Keys });
            }

            await store.DeleteAsync("person");
            await store.Maintenance.EraseAsync();
            after = new() { Revision = await store.PutAsync("later", 1) };
            await Wait.UntilAsync(() => Archived().Count(file => file.IsBase) == 2);
        }

        if (!hasNewBase)
        {
            File.Delete(PathOf(Archived().Last(file => file.IsBase)));
        }

        await Assert.ThatAsync(
            () => LoomBackup.RestoreAsync(Folder, Options("copy"), before),
            Throws.Exception.Message.Contains("older than the erase")
        );
        Assert.That(Directory.Exists(Options("copy").DataDirectory), Is.False);
        await LoomBackup.RestoreAsync(Folder, Options("after"), after);
        await LoomBackup.RestoreAsync(Folder, Options("copy"), new() { Revision = before.Revision, WithErased = true });

        LoomOptions start = Options("start");
        start.RestoreFrom = single;
        await Assert.ThatAsync(
            () => LoomStore.OpenAsync(start),
            Throws.Exception.Message.Contains("RestoreWithErased")
        );
        start.RestoreWithErased = true;
        await using LoomStore restored = await LoomStore.OpenAsync(start);
        Assert.That(restored.Get("person"u8.ToArray()), Is.Not.Null);
    }

    [Test]
    [Category(Tier.Full)]
    public async Task The_progress_of_a_restore_grows_with_the_replay()
    {
        await WriteAndCloseAsync();
        Shares shares = [];
        await LoomBackup.RestoreAsync(Folder, Options("copy"), new() { Progress = shares });

        Assert.That(shares, Is.Ordered);
        Assert.That(shares.Where(share => share is > 0.21 and < 0.69).Distinct().Count(), Is.GreaterThan(2));
        Assert.That(shares[^1], Is.EqualTo(1));
    }

    [Test]
    public async Task A_time_that_wrong_clocks_have_passed_early_is_refused()
    {
        ArchiveFile[] pieces = await WriteAndCloseAsync();
        await RewriteAsync(pieces[^2], batch =>
            batch with
            {
                CompleteUntil = batch.CompleteUntil + (2 * TimeSpan.MillisecondsPerDay),
            }
        );

        await Assert.ThatAsync(
            () =>
                LoomBackup.RestoreAsync(Folder, Options("restored"), new() { Time = DateTimeOffset.UtcNow.AddDays(1) }),
            Throws.Exception.Message.Contains("more than once")
        );
    }

    [Test]
    public async Task A_rehearsal_with_the_settings_of_production_leaves_its_archive_alone()
    {
        await using LoomStore production = await LoomStore.OpenAsync(Options());
        await production.PutAsync("a", "production");
        await BackedUpAsync(production);
        ulong id = production.Status.Raft.ClusterId;
        LoomOptions rehearsal = Options("rehearsal");
        rehearsal.ArchivePace = new();
        rehearsal.RestoreFrom = Folder;
        rehearsal.ReplacesCluster = $"{id:x}";
        await Assert.ThatAsync(() => LoomStore.OpenAsync(rehearsal), Throws.Exception.Message.Contains("still runs"));

        rehearsal.ReplacesCluster = "";
        rehearsal.IgnoreBackupsOf = [$"{id:x}"];
        await using (LoomStore copy = await LoomStore.OpenAsync(rehearsal))
        {
            await copy.PutAsync("a", "rehearsal");
            await Wait.UntilAsync(() =>
                copy.Replica.Archive!.Problem?.Contains("is a copy", StringComparison.Ordinal) == true
            );
        }

        Assert.That(Archived().Select(file => file.Cluster), Has.All.EqualTo(id));
        rehearsal.BackupDirectory = Path.Combine(Root, "own");
        await using LoomStore moved = await LoomStore.OpenAsync(rehearsal);
        await BackedUpAsync(moved);
    }

    /// <summary>The first try went back too far. The second must not follow the first one's history, nor repeat its revisions.</summary>
    [Test]
    public async Task A_second_restore_to_a_later_time_has_the_original_writes_and_new_revisions()
    {
        ArchiveFile[] pieces = await WriteAndCloseAsync();
        await LoomBackup.RestoreAsync(
            Folder,
            Options("first"),
            new() { Revision = new Revision(3), ReplacesCluster = pieces[0].Cluster }
        );
        LoomStatus first;
        await using (LoomStore store = await LoomStore.OpenAsync(Options("first")))
        {
            await store.PutAsync("of the first try", 1);
            await BackedUpAsync(store);
            first = store.Status;
        }

        LoomRestoreReport report = await LoomBackup.RestoreAsync(
            Folder,
            Options("second"),
            new()
            {
                Time = Archived().Where(file => file.Generation == 1).Max(file => file.Time),
                ReplacesCluster = first.Raft.ClusterId,
            }
        );
        await using LoomStore second = await LoomStore.OpenAsync(Options("second"));
        await BackedUpAsync(second);

        Assert.That(report.Backup.KeyCount, Is.EqualTo(5));
        Assert.That(report.Epoch, Is.GreaterThan(first.Epoch));
        Assert.That(report.Warnings(), Has.One.Contains("has later writes"));
        ArchiveTarget past = new() { Cluster = second.Status.Raft.ClusterId, Revision = 3 };
        Assert.That(() => past.FindBase(new(Archived()), Folder), Throws.Exception.Message.Contains("Restore a copy"));
        Assert.That(report.Revision.Number, Is.EqualTo(first.Revision.Number + LoomBackup.DefaultRevisionBump));
        Assert.That(
            second.Replica.Lineage!.Earlier.Select(one => one.Id),
            Is.EqualTo(new[] { pieces[0].Cluster, first.Raft.ClusterId })
        );

        // The original comes back, and must not take the archive again.
        await using LoomStore original = await LoomStore.OpenAsync(Options());
        await Wait.UntilAsync(() =>
            original.Replica.Archive!.Problem?.Contains("Stop this member", StringComparison.Ordinal) == true
        );
        Assert.That(
            (await LoomBackup.TestRestoreAsync(Folder, Keys)).ClusterId,
            Is.EqualTo(second.Status.Raft.ClusterId)
        );
    }

    /// <summary>A small bump leaves the epoch to the base of the replaced cluster. Without an archive, only the bump is left.</summary>
    [Test]
    [Category(Tier.Full)]
    public async Task A_restore_from_before_an_earlier_restore_has_a_higher_epoch()
    {
        ArchiveFile[] pieces = await WriteAndCloseAsync();
        LoomRestoreOptions Replacing(ulong id) =>
            new()
            {
                Revision = new Revision(3),
                ReplacesCluster = id,
                RevisionBump = 10,
            };
        await LoomBackup.RestoreAsync(Folder, Options("first"), Replacing(pieces[0].Cluster));
        ulong first;
        await using (LoomStore store = await LoomStore.OpenAsync(Options("first")))
        {
            await BackedUpAsync(store);
            first = store.Status.Raft.ClusterId;
        }

        Assert.That((await LoomBackup.RestoreAsync(Folder, Options("second"), Replacing(first))).Epoch, Is.EqualTo(2));
        string single = PathOf(Archived().First(file => file.IsBase));
        LoomRestoreOptions blind = new() { RevisionBump = 3 * LoomBackup.DefaultRevisionBump };
        Assert.That((await LoomBackup.RestoreAsync(single, Options("third"), blind)).Epoch, Is.EqualTo(3));
    }

    [Test]
    [Category(Tier.Full)]
    public async Task The_refusal_names_the_last_of_several_erases()
    {
        LoomOptions options = Options();
        options.ArchivePace = Fast with { UpkeepRounds = int.MaxValue };
        LoomRestoreOptions before;
        long last = 0;
        await using (LoomStore store = await LoomStore.OpenAsync(options))
        {
            before = new() { Revision = await store.PutAsync("a", 1) };
            for (int i = 0; i < 2; i++)
            {
                await BackedUpAsync(store);
                await store.PutAsync("a", i);
                await store.Maintenance.EraseAsync();
                last = store.Replica.Machine.Current.EraseRevision;
            }

            await BackedUpAsync(store);
        }

        Array.ForEach([.. Archived().Where(file => file.IsBase).Skip(1).Select(PathOf)], File.Delete);
        await Assert.ThatAsync(
            () => LoomBackup.RestoreAsync(Folder, Options("copy"), before),
            Throws.Exception.Message.Contains($"the last one at revision {last}")
        );
    }

    /// <summary>Writes five keys, the last four into a piece each, which no merge joins. Returns the pieces with entries.</summary>
    private async Task<ArchiveFile[]> WriteAndCloseAsync()
    {
        LoomOptions options = Options();
        options.ArchivePace = Fast with { UpkeepRounds = int.MaxValue };
        await using (LoomStore store = await LoomStore.OpenAsync(options))
        {
            for (int i = 0; i < 5; i++)
            {
                await store.PutAsync($"k{i}", i);
                await BackedUpAsync(store);
                DateTimeOffset written = await BetweenWritesAsync();
                await Wait.UntilAsync(() => store.Replica.Archive!.Until > written);
            }
        }

        return [.. Archived().Where(file => file.Last > file.After)];
    }

    private async Task RewriteAsync(ArchiveFile piece, Func<ArchiveBatch, ArchiveBatch> change)
    {
        GuardedStorage storage = new(new BackupFolder(Folder));
        List<ArchiveBatch> batches = await PieceFile.ReadAsync(
            storage,
            piece with
            {
                Bytes = new FileInfo(PathOf(piece)).Length,
            },
            Keys,
            default
        );
        await new PieceFile(storage).WriteAsync(piece, batches.Select(change), Keys, default);
    }

    private sealed class Shares : List<double>, IProgress<double>
    {
        public void Report(double value) => Add(Math.Round(value, 6));
    }
}
