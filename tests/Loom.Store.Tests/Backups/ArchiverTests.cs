using Loom.Store.Backups;
using Loom.Store.Commands;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.Backups;

/// <summary>Members that write the archive by themselves, on real disks and at a faster pace (B1, B2, B5).</summary>
[Category(Tier.Slow)]
internal sealed class ArchiverTests : BackupFolderTest
{
    [Test]
    public async Task Of_members_that_share_a_place_one_writes_and_another_continues_without_a_gap()
    {
        await using InProcessCluster<LoomStore> cluster = await StartThreeAsync(_ => Folder);
        await cluster[0].PutAsync("a", "1");
        await BackedUpAsync(cluster[0]);
        int[] writers = await Wait.UntilAsync(
            () => Task.FromResult<int[]>([.. Enumerable.Range(0, 3).Where(i => cluster[i].Replica.Archive!.IsWriting)]),
            found => found.Length == 1
        );
        long generation = Archived().Max(file => file.Generation);

        await cluster.StopAsync(writers[0]);
        LoomStore other = cluster[(writers[0] + 1) % 3];
        await other.PutAsync("b", "2");
        await BackedUpAsync(other);

        Assert.That((await LoomBackup.TestRestoreAsync(Folder)).KeyCount, Is.EqualTo(2));

        // The member that only follows the writer must not call a write archived too early either.
        for (int i = 0; i < 60; i++)
        {
            LoomStore member = cluster[(writers[0] + 1 + (i % 2)) % 3];
            Revision written = await member.PutAsync("b", i);
            await BackedUpAsync(member);
            Assert.That((await LoomBackup.TestRestoreAsync(Folder)).Revision, Is.EqualTo(written));
        }

        Assert.That(Archived().Max(file => file.Generation), Is.EqualTo(generation));
    }

    [Test]
    public async Task Members_whose_places_only_have_the_same_name_each_keep_a_whole_archive()
    {
        Dictionary<string, FaultyStorage> places = new()
        {
            ["m0"] = new(),
            ["m1"] = new(),
            ["m2"] = new(),
        };
        await using InProcessCluster<LoomStore> cluster = await StoreKind.StartThreeAsync(options =>
        {
            options.BackupStorage = places[options.Name];
            options.ArchivePace = Fast;
        });
        await cluster[0].PutAsync("a", "1");

        for (int i = 0; i < 3; i++)
        {
            await BackedUpAsync(cluster[i]);
            Assert.That((await LoomBackup.TestRestoreAsync(places[$"m{i}"], "")).KeyCount, Is.EqualTo(1));
        }
    }

    [Test]
    public async Task A_member_without_a_quorum_does_not_call_the_archive_complete()
    {
        await using InProcessCluster<LoomStore> cluster = await StartThreeAsync(name => name == "m0" ? Folder : "");
        await cluster[0].PutAsync("a", "1");
        await BackedUpAsync(cluster[0]);
        await Task.WhenAll(cluster.StopAsync(1), cluster.StopAsync(2));
        DateTimeOffset alone = DateTimeOffset.UtcNow;

        await Wait.UntilAsync(() => cluster[0].Replica.Archive!.UnarchivedSeconds > 2);
        Assert.That((await LoomBackup.TestRestoreAsync(Folder)).CompleteUntil, Is.LessThan(alone));
    }

    [Test]
    public async Task Writes_go_on_without_the_key_and_are_archived_from_the_log_after_a_restart()
    {
        await using (LoomStore store = await OpenAsync(Options()))
        {
            File.Move(KeyFile, KeyFile + ".away");
            await Wait.UntilAsync(() =>
                store.Status.Warnings.Any(line => line.Contains(KeyFile, StringComparison.Ordinal))
            );
            for (int i = 0; i < 9; i++)
            {
                await store.PutAsync(new[] { (byte)i }, new byte[1 << 20]);
            }
        }

        File.Move(KeyFile + ".away", KeyFile);
        await using LoomStore again = await OpenAsync(Options());

        Assert.That((await LoomBackup.TestRestoreAsync(Folder, Keys)).KeyCount, Is.EqualTo(10));
        Assert.That(Archived().Count(file => file.IsBase), Is.EqualTo(1));
    }

    [Test]
    public async Task Vanished_files_are_reported_and_a_new_base_mends_the_present(
        [Values("*", "*.base", "*.log")] string pattern
    )
    {
        await using LoomStore store = await OpenAsync(Options());
        await store.PutAsync("b", "2");
        await BackedUpAsync(store);
        DateTimeOffset deleted = DateTimeOffset.UtcNow;
        Array.ForEach(Directory.GetFiles(Folder, pattern), File.Delete);
        await store.PutAsync("c", "3");

        await Wait.UntilAsync(
            () => store.Replica.Archive is { Damage: not null } archive && archive.From > deleted,
            () => $"{store.Replica.Archive}"
        );
        await BackedUpAsync(store);
        Assert.That(store.Status.Warnings, Has.Some.Contain("has lost"));
        Assert.That((await LoomBackup.TestRestoreAsync(Folder, Keys)).KeyCount, Is.EqualTo(3));
    }

    [Test]
    public async Task Readers_always_find_the_newest_state_while_pieces_are_merged_and_expire()
    {
        LoomOptions options = Options();
        options.ArchivePace = Fast with { UpkeepRounds = 8, DaySeconds = 1 };
        options.BackupKeepDays = 3;
        await using LoomStore store = await OpenAsync(options);
        ArchiveFile first = Archived().First(file => file.IsBase);
        await File.WriteAllTextAsync(PathOf(first) + ".keep", "of the operator");
        bool wasMerged = false;

        await Wait.UntilAsync(
            async () =>
            {
                Revision written = await store.PutAsync("a", "again");
                await BackedUpAsync(store);
                Assert.That((await LoomBackup.TestRestoreAsync(Folder, Keys)).Revision, Is.EqualTo(written));
                wasMerged |= Archived().Any(file => file.Last - file.After > 1);
                return wasMerged && !File.Exists(PathOf(first));
            },
            isDone => isDone
        );

        Assert.That(store.Replica.Archive!.Damage, Is.Null);
        Assert.That(Names(), Has.Member(first.Name + ".keep"));
    }

    [Test]
    public async Task A_new_base_follows_a_large_log_and_an_erase_and_has_the_rotated_key()
    {
        LoomOptions options = Options();
        options.ArchivePace = Fast with { UpkeepRounds = 4, MinLogBytes = 500_000 };
        await using LoomStore store = await OpenAsync(options);
        LoomBackupKeys.Rotate(KeyFile);
        await Wait.UntilAsync(() => Archived().Count(file => file.IsBase) == 2);

        await store.PutAsync("large"u8.ToArray(), new byte[1 << 20]);
        await Wait.UntilAsync(() => Archived().Count(file => file.IsBase) == 3);
        await store.DeleteAsync("large");
        await store.Maintenance.EraseAsync();
        await Wait.UntilAsync(() => Archived().Count(file => file.IsBase) == 4);

        LoomBackupReport last = await LoomBackup.VerifyAsync(PathOf(Archived().Last(file => file.IsBase)), Keys);
        Assert.That(last.SizeBytes, Is.LessThan(100_000));
        Assert.That(last.EncryptionKeyId, Is.EqualTo(Keys.Ids[1]));

        await store.DisposeAsync();
        await File.WriteAllTextAsync(last.Path, "damaged");
        await Assert.ThatAsync(
            () => LoomBackup.TestRestoreAsync(Folder, Keys),
            Throws.Exception.Message.Contains("Move that base out")
        );
        File.Delete(last.Path);
        Assert.That((await LoomBackup.TestRestoreAsync(Folder, Keys)).Revision, Is.EqualTo(last.Revision));
    }

    [Test]
    public async Task After_the_disk_went_back_the_lost_writes_stay_in_the_archive_and_are_not_the_newest()
    {
        await (await OpenAsync(Options())).DisposeAsync();
        Interop.Run("cp", ["-a", Options().DataDirectory, Options("old").DataDirectory]);
        await using (LoomStore store = await OpenAsync(Options()))
        {
            await store.PutAsync("lost", "1");
            DateTimeOffset written = await BetweenWritesAsync();
            await Wait.UntilAsync(() => store.Replica.Archive!.Until > written);
        }

        LoomOptions givenUp = Options("old");
        givenUp.IgnoreBackupsOf = [new ArchiveListing(Archived()).Current!.Name];
        await using LoomStore old = await OpenAsync(givenUp);
        LoomRestoreOptions before = new() { Time = (await LoomBackup.ListAsync(Folder))[0].Time };
        Assert.That((await LoomBackup.TestRestoreAsync(Folder, Keys)).KeyCount, Is.EqualTo(1));
        Assert.That((await LoomBackup.RestoreAsync(Folder, Options("copy"), before)).Backup.KeyCount, Is.EqualTo(2));
    }

    [Test]
    public async Task Encryption_can_be_switched_on_and_is_not_lost_with_a_setting()
    {
        LoomOptions plain = Options();
        plain.BackupKeyFile = "";
        await (await OpenAsync(plain)).DisposeAsync();
        await (await OpenAsync(Options())).DisposeAsync();

        await using LoomStore store = await LoomStore.OpenAsync(plain);
        await Wait.UntilAsync(() =>
            store.Status.Warnings.Any(line => line.Contains("is encrypted", StringComparison.Ordinal))
        );
        Assert.That((await LoomBackup.TestRestoreAsync(Folder, Keys)).KeyCount, Is.EqualTo(1));
    }

    [Test]
    public async Task A_backup_leaves_room_for_a_member_on_the_same_disk()
    {
        LoomOptions options = Options();
        options.BackupDirectory = "";
        options.BackupStorage = new BackupFolder(Folder)
        {
            IsMadeOnDemand = true,
            ReserveBytes = 128 << 20,
            FreeBytes = _ => 128 << 20,
        };
        await using LoomStore store = await LoomStore.OpenAsync(options);
        await store.PutAsync("a", "1");

        await Wait.UntilAsync(() =>
            store.Status.Warnings.Any(line => line.Contains("has 128 MiB free", StringComparison.Ordinal))
        );
        Assert.That(Names(), Is.Empty);
    }

    [Test]
    public async Task An_unused_store_leaves_no_archive_and_an_import_is_archived_when_it_ends()
    {
        await (await LoomStore.OpenAsync(Options())).DisposeAsync();
        Assert.That(Names(), Is.Empty);

        await using LoomStore store = await LoomStore.OpenAsync(Options());
        await store.Replica.ProposeAsync(new ImportBegin(1, 1), default);
        await store.Replica.ProposeAsync(new ImportRecords(1, 0, [new(2, 0, Secret, Secret, 2, 1)]), default);
        await store.Replica.ProposeAsync(new ImportFinish(1, 2, default), default);
        await BackedUpAsync(store);
        Assert.That((await LoomBackup.TestRestoreAsync(Folder, Keys)).KeyCount, Is.EqualTo(1));
    }

    [Test]
    public async Task A_damaged_piece_that_no_merge_reads_is_reported_and_a_new_base_follows([Values] bool isCut)
    {
        FaultyStorage storage = new();
        storage.Publish = (name, bytes) =>
        {
            bool isHit = name.EndsWith(".log", StringComparison.Ordinal) && bytes.Length > 1 << 20;
            return storage.StoreAsync(
                name,
                !isHit ? bytes
                    : isCut ? bytes[..^9]
                    : [.. bytes[..^1], (byte)~bytes[^1]]
            );
        };
        LoomOptions options = Options();
        options.BackupDirectory = "";
        options.BackupStorage = storage;
        await using LoomStore store = await OpenAsync(options);
        await store.PutAsync("large"u8.ToArray(), new byte[1 << 20]);
        DateTimeOffset written = DateTimeOffset.UtcNow;

        await Wait.UntilAsync(
            () => store.Replica.Archive is { Damage: not null } archive && archive.From > written,
            () => $"{store.Replica.Archive}"
        );
        await store.PutAsync("later", "1");
        await BackedUpAsync(store);
        Assert.That((await LoomBackup.TestRestoreAsync(storage, "", Keys)).KeyCount, Is.EqualTo(3));
    }

    [Test]
    public async Task A_share_that_was_unmounted_for_a_moment_gets_the_writes_of_that_time()
    {
        string link = Path.Combine(Root, "mount");
        void Mount(string folder)
        {
            Directory.CreateSymbolicLink(link + ".new", Directory.CreateDirectory(folder).FullName);
            Interop.Run("mv", ["-T", link + ".new", link]);
        }

        Mount(Folder);
        LoomOptions options = Options();
        options.BackupDirectory = link;
        await using LoomStore store = await OpenAsync(options);
        foreach (string folder in new[] { Path.Combine(Root, "beneath"), Folder })
        {
            Mount(folder);
            await store.PutAsync(folder, "1");
            await BackedUpAsync(store);
        }

        Assert.That((await LoomBackup.TestRestoreAsync(Folder, Keys)).KeyCount, Is.EqualTo(3));
        Assert.That(await LoomBackup.ListAsync(Folder), Has.Count.EqualTo(1));
    }

    private static Task<InProcessCluster<LoomStore>> StartThreeAsync(Func<string, string> folderOf) =>
        StoreKind.StartThreeAsync(options =>
        {
            options.BackupDirectory = folderOf(options.Name);
            options.ArchivePace = Fast;
        });

    private static async Task<LoomStore> OpenAsync(LoomOptions options)
    {
        LoomStore store = await LoomStore.OpenAsync(options);
        await store.PutAsync("a", "1");
        await BackedUpAsync(store);
        return store;
    }
}
