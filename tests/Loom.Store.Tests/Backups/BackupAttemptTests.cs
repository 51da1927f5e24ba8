using Loom.Raft.Platform;
using Loom.Store.Backups;
using Loom.TestSupport;
using Microsoft.Extensions.Logging.Abstractions;
using NUnit.Framework;

namespace Loom.Store.Tests.Backups;

/// <summary>Single scheduled backups at given times: what gets a name, and what retention deletes.</summary>
internal sealed class BackupAttemptTests : BackupFolderTest
{
    private const ulong Cluster = 0xC1;
    private static readonly DateTimeOffset Start = new(2030, 1, 1, 0, 0, 0, TimeSpan.Zero);

    [Test]
    public async Task Retention_keeps_the_newest_and_the_last_of_each_day()
    {
        await using LoomStore store = await OpenAsync(keep: 2, days: 3);
        foreach (int hour in (int[])[1, 25, 30, 97, 98, 121, 122, 123])
        {
            await Attempt(store).RunAsync(Start.AddHours(hour), default);
        }

        Assert.That(Hours(), Is.EqualTo(new[] { 30, 98, 122, 123 }));
    }

    [Test]
    public async Task Empty_backups_fail_their_test_and_do_not_push_the_last_full_one_out()
    {
        await using LoomStore store = await OpenAsync(keep: 1);
        string full = (await Attempt(store).RunAsync(Start, default)).Path;
        await store.DeleteAsync("a"u8.ToArray());
        await Attempt(store).RunAsync(Start.AddHours(1), default);
        string empty = (await Attempt(store).RunAsync(Start.AddHours(2), default)).Path;

        Assert.That(
            (await LoomBackup.ListAsync(Folder)).Select(file => (file.Path, file.KeyCount)),
            Is.EqualTo(new (string, long?)[] { (full, 1), (empty, 0) })
        );
        Assert.That(
            (await Assert.ThrowsAsync<LoomException>(() => LoomBackup.TestRestoreAsync(empty, Keys)))!.Code,
            Is.EqualTo(LoomErrorCode.EmptyBackup)
        );
    }

    [TestCase(1, 0, 0)]
    [TestCase(0, 1, 0)]
    [TestCase(0, 0, 1)]
    public async Task A_backup_under_a_wrong_name_is_neither_tested_nor_restored(int revisions, int keys, int clusters)
    {
        await using LoomStore store = await OpenAsync(keep: 1);
        string path = (await Attempt(store).RunAsync(Start, default)).Path;
        BackupName name = Scheduled().Single();
        string wrong = Path.Combine(
            Folder,
            $"{new BackupName(name.Member, name.Cluster + (ulong)clusters, name.Time, name.Revision + revisions, name.Keys + keys)}"
        );
        File.Copy(path, wrong);

        Assert.That((await LoomBackup.TestRestoreAsync(path, Keys)).KeyCount, Is.EqualTo(1));
        await Assert.ThatAsync(
            () => LoomBackup.TestRestoreAsync(wrong, Keys),
            Throws.Exception.Message.Contains($"rename it to {name}")
        );
        await Assert.ThatAsync(
            () => LoomBackup.RestoreAsync(wrong, Options()),
            Throws.Exception.Message.Contains("not what its name says")
        );
    }

    [Test]
    public async Task The_newest_backup_is_not_the_one_of_a_clock_that_was_ahead()
    {
        await using LoomStore store = await OpenAsync(keep: 2);
        await Attempt(store).RunAsync(Start.AddYears(1), default);
        await store.PutAsync("b"u8.ToArray(), Secret);
        string newest = (await Attempt(store).RunAsync(Start, default)).Path;
        Assert.That(BackupListing.Newest(await LoomBackup.ListAsync(Folder))!.Path, Is.EqualTo(newest));
    }

    [Test]
    public async Task After_the_disks_went_back_the_lost_history_is_kept_and_is_not_the_newest()
    {
        DateTimeOffset past = DateTimeOffset.UtcNow.AddDays(-1);
        await using LoomStore store = await OpenAsync(keep: 2);
        List<string> taken = [(await Attempt(store).RunAsync(past.AddHours(1), default)).Path];
        string[] lost =
        [
            .. Enumerable
                .Range(30, 2)
                .Select(revision => Path.Combine(Folder, $"{new BackupName("default", Cluster, past, revision, 1)}")),
        ];
        Array.ForEach(lost, file => File.Copy(taken[0], file));
        foreach (int hour in (int[])[2, 3])
        {
            await store.PutAsync("b"u8.ToArray(), Secret);
            taken.Add((await Attempt(store).RunAsync(past.AddHours(hour), default)).Path);
        }

        IReadOnlyList<LoomBackupFile> files = await LoomBackup.ListAsync(Folder);
        Assert.That(files.Select(file => file.Path), Is.EquivalentTo(lost.Concat(taken[1..])));
        Assert.That(BackupListing.Newest(files)!.Path, Is.EqualTo(taken[^1]));
        Assert.That(BackupListing.Doubt(files, BackupListing.Newest(files)!), Does.StartWith(lost[^1]));
    }

    /// <summary>Cluster 1 was restored from its revision 2, and cluster 2 has served since its only backup.</summary>
    [TestCase(1UL, 5, 1_000_000_000, true)]
    [TestCase(1UL, 5, 2_000_000_002, false)]
    [TestCase(2UL, 1_000_000_002, 1_000_000_000, false)]
    public void No_restore_begins_near_the_revisions_of_a_later_cluster(
        ulong cluster,
        long revision,
        long bump,
        bool isRefused
    )
    {
        LoomBackupFile later = new()
        {
            Path = "later",
            Name = "later",
            SizeBytes = 1,
            Time = Start,
            ClusterId = 2,
            Revision = new(1_000_000_002),
        };
        Assert.That(
            EarlierBackups.From((cluster, revision), revision + bump, [later], new()) is not null,
            Is.EqualTo(isRefused)
        );
    }

    [Test]
    public async Task Retention_deletes_no_file_of_another_member_cluster_or_program()
    {
        await using LoomStore store = await OpenAsync(keep: 1);
        string first = (await Attempt(store).RunAsync(Start.AddHours(1), default)).Path;
        BackupName mine = new("default", Cluster, Start, 1, 1);
        string[] copies =
        [
            $"{mine with { Member = "default-2" }}",
            $"{mine with { Member = "other" }}.part",
            $"{mine with { Cluster = 0xC2 }}",
            $"{mine}.keep",
            $"copy-of-{mine}",
            $"{mine}".Replace("-r1", "-r01", StringComparison.Ordinal),
        ];
        Array.ForEach(copies, name => File.Copy(first, Path.Combine(Folder, name)));
        (string text, string link) = ($"{mine}", $"{mine with { Revision = 0 }}");
        await File.WriteAllTextAsync(Path.Combine(Folder, text), "it has the name, and is no backup");
        File.CreateSymbolicLink(Path.Combine(Folder, link), copies[0]);
        await File.WriteAllTextAsync(Path.Combine(Folder, $"{mine}.part"), "of a killed backup");

        string second = (await Attempt(store).RunAsync(Start.AddHours(2), default)).Path;

        Assert.That(Names(), Is.EquivalentTo(copies.Concat([text, link, Path.GetFileName(second)])));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_storage_that_fails_reads_spoils_no_backup_and_gives_no_shorter_list()
    {
        await using LoomStore store = await OpenAsync(keep: 1);
        await Attempt(store).RunAsync(Start, default);
        string old = Names().Single();
        OwnBackups own = new(
            new GuardedStorage(new Unreadable(Folder, old, new TimeoutException())),
            store.Replica.Options,
            Cluster,
            NullLogger.Instance
        );

        await new BackupAttempt(store.Replica, own).RunAsync(Start.AddHours(1), default);
        Assert.That(Hours(), Is.EqualTo(new[] { 0, 1 }));

        Array.ForEach(Directory.GetFiles(Folder), path => File.Move(path, path + ".by-hand"));
        Assert.That(await LoomBackup.ListAsync(Folder), Has.Count.EqualTo(2));
        await Assert.ThrowsAsync<IOException>(() =>
            LoomBackup.ListAsync(new Unreadable(Folder, old + ".by-hand", null))
        );
    }

    [Test]
    public async Task After_the_clock_was_set_back_the_newest_state_stays()
    {
        await using LoomStore store = await OpenAsync(keep: 2);
        foreach (int hour in (int[])[9000, 9001, 1, 2])
        {
            await store.PutAsync("a"u8.ToArray(), Secret);
            await Attempt(store).RunAsync(Start.AddHours(hour), default);
        }

        Assert.That(Hours(), Is.EqualTo(new[] { 1, 2 }));
    }

    [Test]
    public async Task A_backup_that_fails_its_test_gets_no_name_and_pushes_none_out()
    {
        await using LoomStore store = await OpenAsync(keep: 1);
        string good = (await Attempt(store).RunAsync(Start, default)).Path;
        await store.PutAsync("b"u8.ToArray(), Secret);

        LoomException? damaged = await Assert.ThrowsAsync<LoomException>(() =>
            Attempt(store, part => File.WriteAllBytes(part, File.ReadAllBytes(part)[..^1]))
                .RunAsync(Start.AddHours(1), default)
        );
        IOException? stale = await Assert.ThrowsAsync<IOException>(() =>
            Attempt(store, part => File.Copy(good, part, overwrite: true)).RunAsync(Start.AddHours(2), default)
        );

        Assert.That(damaged!.Code, Is.EqualTo(LoomErrorCode.Corruption));
        Assert.That(stale!.Message, Does.Contain("gave revision 2").And.Contain("wrote revision 3"));
        Assert.That(Names(), Is.EqualTo(new[] { Path.GetFileName(good) }));
    }

    [TestCase(false)]
    [TestCase(true, Category = Tier.Slow)]
    public async Task A_backup_leaves_room_for_a_member_on_the_same_disk(bool fillsMeanwhile)
    {
        await using LoomStore store = await OpenAsync(keep: 1);
        string good = (await Attempt(store).RunAsync(Start, default)).Path;
        for (int i = 0; i < (fillsMeanwhile ? 10 : 0); i++)
        {
            await store.PutAsync("large"u8.ToArray(), new byte[1 << 20]);
        }

        int looks = 0;
        BackupAttempt attempt = new(
            store.Replica,
            Own(store, _ => fillsMeanwhile && looks++ == 0 ? 1L << 40 : 2 * store.Replica.Options.MinFreeDiskBytes)
        );

        NoSpaceException? full = await Assert.ThrowsAsync<NoSpaceException>(() =>
            attempt.RunAsync(Start.AddHours(1), default)
        );

        Assert.That(full!.Message, Does.Contain("has 128 MiB free"));
        Assert.That(Names(), Is.EqualTo(new[] { Path.GetFileName(good) }));
    }

    [Test]
    public async Task The_next_backup_uses_a_rotated_key()
    {
        await using LoomStore store = await OpenAsync(keep: 2);
        await Attempt(store).RunAsync(Start, default);
        LoomBackupKeys.Rotate(KeyFile);
        await Attempt(store).RunAsync(Start.AddHours(1), default);

        Assert.That((await LoomBackup.ListAsync(Folder)).Select(file => file.EncryptionKeyId), Is.EqualTo(Keys.Ids));
    }

    [TestCase("east-1")]
    [TestCase("a/b: ü%")]
    public void A_name_gives_back_what_it_was_made_of(string member)
    {
        BackupName name = new(member, ulong.MaxValue, Start.AddSeconds(86_399), 1L << 62, 42);
        Assert.That(BackupName.Parse(name.ToString()), Is.EqualTo(name));
        Assert.That(name.ToString(), Does.Match("^[A-Za-z0-9%.-]+$"));
    }

    private static OwnBackups Own(LoomStore store, Func<string, long>? freeBytes = null) =>
        new(
            BackupSettings.StorageOf(store.Replica.Options, freeBytes),
            store.Replica.Options,
            Cluster,
            NullLogger.Instance
        );

    private static BackupAttempt Attempt(LoomStore store, Action<string>? beforeTest = null) =>
        new(store.Replica, Own(store)) { BeforeTest = beforeTest };

    private int[] Hours() => [.. Scheduled().Select(name => (int)(name.Time - Start).TotalHours)];

    private async Task<LoomStore> OpenAsync(int keep, int days = 0)
    {
        LoomOptions options = Options();
        (options.BackupKeep, options.BackupKeepDays) = (keep, days);
        LoomStore store = ImmediateNode.OpenStore(out _, options);
        await store.PutAsync("a"u8.ToArray(), Secret);
        return store;
    }

    /// <summary>Stands for a server that does not serve one of its objects.</summary>
    private sealed class Unreadable(string directory, string broken, Exception? cause) : LoomBackupStorage(directory)
    {
        private readonly BackupFolder folder = new(directory);

        public override IAsyncEnumerable<LoomBackupStorageEntry> ListAsync(CancellationToken cancellationToken) =>
            folder.ListAsync(cancellationToken);

        public override Task<Stream> OpenReadAsync(string name, CancellationToken cancellationToken) =>
            name == broken
                ? throw new IOException("The server is busy.", cause)
                : folder.OpenReadAsync(name, cancellationToken);

        public override Task WriteAsync(string name, Stream content, CancellationToken cancellationToken) =>
            folder.WriteAsync(name, content, cancellationToken);

        public override Task PublishAsync(
            string temporaryName,
            string name,
            bool overwrite,
            CancellationToken cancellationToken
        ) => folder.PublishAsync(temporaryName, name, overwrite, cancellationToken);

        public override Task DeleteAsync(string name, CancellationToken cancellationToken) =>
            folder.DeleteAsync(name, cancellationToken);
    }
}
