using System.Security.Cryptography;
using Loom.Store.Backups;
using Loom.Store.Model;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.Backups;

/// <summary>Each way in which an archive decays shows in the status from which the alerts' metrics come (B1, B7).</summary>
[Category(Tier.Full)]
internal sealed class ArchiveDecayTests : BackupFolderTest
{
    private FaultyStorage storage = null!;

    [SetUp]
    public void CreateStorage() => storage = new();

    [Test]
    public async Task A_base_that_cannot_be_uploaded_is_reported_and_pieces_are_still_merged([Values] bool hangs)
    {
        await using LoomStore store = await OpenAsync(
            Fast with
            {
                UpkeepRounds = 4,
                Patience = TimeSpan.FromSeconds(1),
            }
        );
        TaskCompletionSource mended = new();
        storage.Write = async (name, content) =>
        {
            if (name.Contains(".base", StringComparison.Ordinal) && !mended.Task.IsCompleted)
            {
                await (hangs ? mended.Task : throw new IOException("Too large."));
            }

            await storage.Inner.WriteAsync(name, content, default);
        };
        LoomBackupKeys.Rotate(KeyFile);
        await ProblemAsync(store, hangs ? "Writing a base hangs" : "Writing a base fails: Too large.");

        await UntilMergedAsync(store);
        Assert.That(store.Replica.Archive!.Problem, Does.Contain("Writing a base"));
        mended.SetResult();
        await Wait.UntilAsync(() => store.Replica.Archive!.Problem is null);
        Assert.That((await LoomBackup.TestRestoreAsync(storage, "", Keys)).EncryptionKeyId, Is.EqualTo(Keys.Ids[1]));
    }

    [Test]
    public async Task A_merge_that_finds_no_room_is_reported_and_small_pieces_are_still_merged()
    {
        const int Large = 100_000;
        await using LoomStore store = await OpenAsync(Fast with { UpkeepRounds = 4 });
        storage.Write = async (name, content) =>
        {
            using MemoryStream bytes = new();
            await content.CopyToAsync(bytes);
            await (
                bytes.Length > 1.5 * Large
                    ? throw new IOException("No room.")
                    : storage.StoreAsync(name, bytes.ToArray())
            );
        };
        for (int i = 0; i < 3; i++)
        {
            await store.PutAsync("large"u8.ToArray(), RandomNumberGenerator.GetBytes(Large));
            await BackedUpAsync(store);
        }

        await WriteUntilAsync(store, _ => store.Replica.Archive!.Problem is not null);
        await UntilMergedAsync(store);
        Assert.That(store.Replica.Archive!.Problem, Does.Contain("Merging small pieces fails").And.Contain("No room."));
    }

    [Test]
    public async Task The_listing_names_each_key_that_the_archive_needs()
    {
        await using LoomStore store = await OpenAsync(Fast with { UpkeepRounds = int.MaxValue });
        for (int bases = 2; bases <= 3; bases++)
        {
            LoomBackupKeys.Rotate(KeyFile);
            await WriteUntilAsync(store, files => files.Count(file => file.IsBase) >= bases);
        }

        Assert.That((await LoomBackup.ListAsync(storage)).Single().EncryptionKeyIds, Is.EquivalentTo(Keys.Ids));
    }

    [Test]
    public async Task Retention_that_fails_is_reported_and_bases_are_still_written()
    {
        await using LoomStore store = await OpenAsync(Fast with { UpkeepRounds = 4, DaySeconds = 1 }, keepDays: 1);
        storage.Delete = name =>
            name.EndsWith(".part", StringComparison.Ordinal) ? Task.CompletedTask : throw new IOException("Denied.");
        await WriteUntilAsync(store, _ =>
            store.Replica.Archive!.Problem?.Contains("Deleting expired", StringComparison.Ordinal) == true
        );

        int bases = (await FilesAsync()).Count(file => file.IsBase);
        await WriteUntilAsync(store, files => files.Count(file => file.IsBase) > bases + 1);
    }

    [Test]
    public async Task An_archive_that_nears_the_limit_of_files_is_reported()
    {
        await using LoomStore store = await OpenAsync(Fast with { UpkeepRounds = 4, ManyFiles = 1 });
        await ProblemAsync(store, "at most a million");
    }

    [Test]
    public async Task A_new_key_starts_a_base_from_which_that_key_alone_restores()
    {
        await using LoomStore store = await OpenAsync(Fast with { UpkeepRounds = int.MaxValue });
        LoomBackupKeys.Rotate(KeyFile);
        await Wait.UntilAsync(FilesAsync, files => files.Count(file => file.IsBase) == 2);
        await store.PutAsync("b", "2");
        await BackedUpAsync(store);

        string onlyNew = Path.Combine(Root, "only-new");
        await File.WriteAllTextAsync(onlyNew, File.ReadLines(KeyFile).Last());
        Assert.That(
            (await LoomBackup.TestRestoreAsync(storage, "", LoomBackupKeys.Load(onlyNew))).KeyCount,
            Is.EqualTo(2)
        );
        Assert.That(store.Status.Warnings, Is.Empty);
    }

    [Test]
    public async Task A_replaced_key_file_counts_as_nothing_archived_until_a_new_base_and_is_reported_until_the_key_is_back()
    {
        await using LoomStore store = await OpenAsync(Fast with { UpkeepRounds = 4 });
        await UntilMergedAsync(store);
        string lost = Keys.Ids[0];
        string oldText = await File.ReadAllTextAsync(KeyFile);
        storage.Write = (name, content) =>
            name.Contains(".base", StringComparison.Ordinal)
                ? throw new IOException("Not yet.")
                : storage.Inner.WriteAsync(name, content, default);
        double age = store.Replica.ClusterTime / 1e9;
        LoomBackupKeys.Create(KeyFile + ".new");
        File.Move(KeyFile + ".new", KeyFile, overwrite: true);

        await Wait.UntilAsync(() => store.Replica.Archive!.From is null);
        Assert.That(store.Replica.Archive!.UnarchivedSeconds, Is.GreaterThanOrEqualTo(age - 0.01));
        storage.Write = null;
        await BackedUpAsync(store);
        await UntilMergedAsync(store);
        Assert.That((await LoomBackup.TestRestoreAsync(storage, "", Keys)).Revision, Is.EqualTo(store.Status.Revision));
        Assert.That(store.Replica.Archive!.KeyProblem, Does.Contain(lost));

        await File.WriteAllTextAsync(KeyFile + ".new", oldText + await File.ReadAllTextAsync(KeyFile));
        File.Move(KeyFile + ".new", KeyFile, overwrite: true);
        await Wait.UntilAsync(() => store.Status.Warnings.Count == 0, () => $"{store.Replica.Archive}");
    }

    [Test]
    public async Task After_a_restart_without_the_key_the_metric_keeps_its_age_and_the_advice_starts_anew()
    {
        await (await OpenAsync(Fast)).DisposeAsync();
        DateTimeOffset stopped = DateTimeOffset.UtcNow;
        await Wait.UntilAsync(() => DateTimeOffset.UtcNow > stopped.AddSeconds(1));
        File.Delete(KeyFile);
        LoomBackupKeys.Create(KeyFile);

        LoomOptions options = WithStorage(Fast);
        await using (LoomStore store = await LoomStore.OpenAsync(options))
        {
            await ProblemAsync(store, "--ignore-backups-of");
            double down = (DateTimeOffset.UtcNow - stopped).TotalSeconds;
            Assert.That(store.Replica.Archive!.UnarchivedSeconds, Is.GreaterThan(down - 0.1));
            options.IgnoreBackupsOf = [store.Replica.Archive.Problem!.Split("--ignore-backups-of ")[1].Split(' ')[0]];
        }

        await using LoomStore anew = await LoomStore.OpenAsync(options);
        await BackedUpAsync(anew);
        Assert.That((await LoomBackup.TestRestoreAsync(storage, "", Keys)).KeyCount, Is.EqualTo(1));
    }

    [Test]
    public async Task A_key_that_has_reached_only_one_member_is_reported([Values] bool isWriter)
    {
        await using InProcessCluster<LoomStore> cluster = await StartThreeAsync();
        int writer = await WriterAsync(cluster);
        int follower = (writer + 1) % 3;
        string extended = $"{KeyFile}-m{(isWriter ? writer : follower)}";
        string id = LoomBackupKeys.Rotate(extended).Ids[1];

        await Wait.UntilAsync(() =>
            cluster[follower].Replica.Archive!.KeyProblem?.Contains(id, StringComparison.Ordinal) == true
        );
        await Wait.UntilAsync(() => !isWriter || cluster[follower].Replica.Archive!.UnarchivedSeconds > 1);

        File.Copy(extended, KeyFile, overwrite: true);
        foreach (string name in cluster.Names)
        {
            File.Copy(KeyFile, KeyFile + ".new");
            File.Move(KeyFile + ".new", $"{KeyFile}-{name}", overwrite: true);
        }

        await Wait.UntilAsync(() => cluster.Running.All(member => member.Replica.Archive!.KeyProblem is null));
        await BackedUpAsync(cluster[follower]);
    }

    /// <summary>The writer goes first, and the others stop before they would take over.</summary>
    [Test]
    public async Task An_orderly_stop_of_all_members_leaves_no_write_out()
    {
        await using InProcessCluster<LoomStore> cluster = await StartThreeAsync(new ArchivePace());
        int writer = await WriterAsync(cluster);
        await cluster.StopAsync(writer);
        Revision last = await cluster[(writer + 1) % 3].PutAsync("last", "1");
        await Task.WhenAll(cluster.StopAsync((writer + 1) % 3), cluster.StopAsync((writer + 2) % 3));

        Assert.That((await LoomBackup.TestRestoreAsync(Folder, Keys)).Revision, Is.EqualTo(last));
    }

    private static Task ProblemAsync(LoomStore store, string part) =>
        Wait.UntilAsync(
            () => store.Replica.Archive!.Problem?.Contains(part, StringComparison.Ordinal) == true,
            () => $"{store.Replica.Archive}"
        );

    private static async Task<int> WriterAsync(InProcessCluster<LoomStore> cluster)
    {
        await cluster[0].PutAsync("a", "1");
        await Task.WhenAll(cluster.Running.Select(BackedUpAsync));
        await Wait.UntilAsync(() => cluster.Running.Count(member => member.Replica.Archive!.IsWriting) == 1);
        return Enumerable.Range(0, 3).First(i => cluster[i].Replica.Archive!.IsWriting);
    }

    private Task<InProcessCluster<LoomStore>> StartThreeAsync(ArchivePace? pace = null) =>
        StoreKind.StartThreeAsync(options =>
        {
            options.BackupDirectory = Folder;
            options.BackupKeyFile = $"{KeyFile}-{options.Name}";
            File.Copy(KeyFile, options.BackupKeyFile, overwrite: true);
            options.ArchivePace = pace ?? Fast;
        });

    /// <summary>Writes one entry for each piece, until two of those pieces have become one.</summary>
    private Task UntilMergedAsync(LoomStore store)
    {
        long since = store.Status.Raft.AppliedIndex;
        return WriteUntilAsync(store, files => files.Any(file => file.Last - Math.Max(file.After, since) > 1));
    }

    private async Task WriteUntilAsync(LoomStore store, Func<ArchiveFile[], bool> isDone) =>
        await Wait.UntilAsync(
            async () =>
            {
                await store.PutAsync("a", "again");
                await BackedUpAsync(store);
                return await FilesAsync();
            },
            files => isDone(files)
        );

    private async Task<ArchiveFile[]> FilesAsync() =>
        [.. (await storage.NamesAsync()).Select(name => ArchiveFile.Parse(name)).OfType<ArchiveFile>()];

    private LoomOptions WithStorage(ArchivePace pace)
    {
        LoomOptions options = Options();
        options.BackupDirectory = "";
        options.BackupStorage = storage;
        options.ArchivePace = pace;
        return options;
    }

    private async Task<LoomStore> OpenAsync(ArchivePace pace, int keepDays = 7)
    {
        LoomOptions options = WithStorage(pace);
        options.BackupKeepDays = keepDays;
        LoomStore store = await LoomStore.OpenAsync(options);
        await store.PutAsync("a", "1");
        await BackedUpAsync(store);
        return store;
    }
}
