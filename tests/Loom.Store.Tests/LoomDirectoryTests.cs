using System.Globalization;
using System.Runtime.Versioning;
using System.Text;
using Loom.Raft;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests;

/// <summary>
/// Looking at a data directory: what is found, that nothing is changed, and that what is said about a start is what a
/// start does.
/// </summary>
internal sealed class LoomDirectoryTests
{
    private string root = "";
    private string data = "";

    [SetUp]
    public void CreateRoot()
    {
        root = Directory.CreateTempSubdirectory("loom-verify-").FullName;
        data = Path.Combine(root, "data");
    }

    [TearDown]
    public void DeleteRoot() => Directory.Delete(root, recursive: true);

    [Test]
    [Category(Tier.Slow)]
    public async Task A_whole_directory_is_described_and_nothing_in_it_changes()
    {
        await FillAsync(300);
        List<string> before = MemberFiles.Describe(data);
        LoomDirectoryReport report = LoomDirectory.Verify(data);
        Assert.That(MemberFiles.Describe(data), Is.EqualTo(before), "a byte, a name or a time has changed");
        Assert.That(report.Damage, Is.Empty);
        Assert.That(report.WouldStart, Is.True, report.Start);
        Assert.That(report.Raft.Name, Is.EqualTo("default"));
        Assert.That(report.Raft.Log!.LastIndex, Is.GreaterThan(300 / 64), "64 writes share an entry at most");
        Assert.That(report.Checkpoints, Is.Not.Empty);
        Assert.That(
            report.Checkpoints[0],
            Has.Property("Revision").EqualTo(301).And.Property("Keys").EqualTo(300).And.Property("Records").EqualTo(300)
        );
        Assert.That(report.Start, Does.StartWith($"from the checkpoint at entry {report.Checkpoints[0].Index}"));
    }

    [Test]
    [Platform(Exclude = "Win")]
    [UnsupportedOSPlatform("windows")]
    [Category(Tier.Slow)]
    public async Task Nobody_else_may_look_into_what_was_made_and_what_was_there_keeps_its_mode()
    {
        await FillAsync(20);
        Assert.That(Modes(data), Is.All.EndsWith("UserExecute, UserWrite, UserRead"));
        string file = Path.Combine(root, "backup"),
            theirs = Path.Combine(root, "theirs");
        await using (LoomStore store = await OpenAsync())
        {
            await using Stream archive = await store.Maintenance.OpenBackupAsync();
            await LoomBackup.SaveAsync(archive, file);
        }

        await LoomBackup.RestoreAsync(file, new LoomOptions { DataDirectory = Path.Combine(root, "restored") });
        Assert.That(Modes(Path.Combine(root, "restored")), Is.All.EndsWith("UserExecute, UserWrite, UserRead"));

        const UnixFileMode chosen =
            UnixFileMode.UserRead
            | UnixFileMode.UserWrite
            | UnixFileMode.UserExecute
            | UnixFileMode.GroupRead
            | UnixFileMode.GroupExecute;
        Directory.CreateDirectory(theirs, chosen);
        await (await LoomStore.OpenAsync(new LoomOptions { DataDirectory = theirs })).DisposeAsync();
        Assert.That(File.GetUnixFileMode(theirs), Is.EqualTo(chosen));
        Assert.That(Modes(theirs).Skip(1), Is.Not.Empty.And.All.EndsWith("UserExecute, UserWrite, UserRead"));
    }

    [Test]
    public async Task A_directory_in_which_a_member_runs_is_refused()
    {
        await using LoomStore store = await OpenAsync();
        LoomException refusal = Assert.Throws<LoomException>(() => LoomDirectory.Verify(data))!;
        Assert.That(refusal.Code, Is.EqualTo(LoomErrorCode.CannotOpen));
        Assert.That(refusal.InnerException as RaftException, Has.Property(nameof(RaftException.IsDirectoryInUse)).True);
    }

    [Test]
    public void What_is_no_data_directory_is_refused()
    {
        Assert.That(
            Assert.Throws<LoomException>(() => LoomDirectory.Verify(data)),
            ErrorCode.Is(LoomErrorCode.CannotOpen).And.Message.Contains("no directory")
        );
        Directory.CreateDirectory(data);
        File.WriteAllText(Path.Combine(data, "letter"), "Dear");
        Assert.That(
            Assert.Throws<LoomException>(() => LoomDirectory.Verify(data)),
            ErrorCode.Is(LoomErrorCode.CannotOpen).And.Message.Contains("no data directory")
        );
        Assert.That(Directory.EnumerateFileSystemEntries(data).Count(), Is.EqualTo(1));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task The_copy_of_a_running_members_directory_starts_as_it_is_said()
    {
        await using (LoomStore store = await OpenAsync())
        {
            await PutAsync(store, 0, 500);
            string copy = Path.Combine(root, "copy");
            MemberFiles.Copy(data, copy);
            data = copy;
        }

        LoomDirectoryReport report = LoomDirectory.Verify(data);
        Assert.That(report.Damage, Is.Empty);
        Assert.That(report.WouldStart, Is.True, report.Start);
        long last = report.Raft.Log!.LastIndex;
        await using LoomStore again = await OpenAsync();
        Assert.That(again.Status.KeyCount, Is.EqualTo(500));
        Assert.That(again.Status.Raft.LastIndex, Is.GreaterThanOrEqualTo(last));
    }

    /// <summary>
    /// Bits all over each file that the start needs. Behind its end a segment is filled with zeros that nobody reads.
    /// </summary>
    [Test]
    [Category(Tier.Slow)]
    public async Task A_flipped_bit_is_found_wherever_it_is_and_a_start_does_what_is_said_of_it()
    {
        await FillAsync(200);
        await FillAsync(200);
        string whole = data;
        LoomDirectoryReport report = LoomDirectory.Verify(whole);
        string last = Directory.GetFiles(Path.Combine(whole, "raft"), "*.log").Order(StringComparer.Ordinal).Last();
        string[] files =
        [
            "cluster",
            .. report.Checkpoints.Select(c => Path.GetRelativePath(whole, c.File)),
            Path.GetRelativePath(whole, last),
            .. Records(whole),
        ];
        foreach (string file in files)
        {
            int length = 1 + Array.FindLastIndex(File.ReadAllBytes(Path.Combine(whole, file)), b => b != 0);
            foreach (long at in (int[])[length / 9, length / 3, length / 2, length - 1])
            {
                data = Path.Combine(
                    root,
                    string.Create(CultureInfo.InvariantCulture, $"flipped-{Path.GetFileName(file)}-{at}")
                );
                MemberFiles.Copy(whole, data);
                Flip(Path.Combine(data, file), at);
                LoomDirectoryReport found = LoomDirectory.Verify(data);
                Assert.That(found.Damage, Is.Not.Empty, $"{file} at {at}");
                Assert.That(await StartsAsync(), Is.EqualTo(found.WouldStart), $"{file} at {at}: {found.Start}");
                Directory.Delete(data, recursive: true);
            }
        }
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_checkpoint_beyond_the_log_shows_that_the_log_lost_its_tail()
    {
        await FillAsync(20);
        string old = Path.Combine(root, "old");
        MemberFiles.Copy(Path.Combine(data, "raft"), Path.Combine(old));
        await FillAsync(200);
        Directory.Delete(Path.Combine(data, "raft"), recursive: true);
        MemberFiles.Copy(old, Path.Combine(data, "raft"));
        LoomDirectoryReport report = LoomDirectory.Verify(data);
        Assert.That(report.WouldStart, Is.False);
        Assert.That(report.Start, Does.Contain("lost its tail"));
        Assert.That(await StartsAsync(), Is.False);
    }

    // Goal: what is said of a member without a checkpoint is what its start does. Method: the log is cut behind two
    // checkpoints, and both are deleted, in a cluster of one and of two.
    [Test]
    [Category(Tier.Slow)]
    public async Task Without_a_checkpoint_below_the_log_a_member_of_one_is_refused()
    {
        await using InProcessCluster<LoomStore> cluster = NewCluster(voters: 1);
        await CutLogAsync(cluster);
        LoomDirectoryReport report = LoomDirectory.Verify(data);
        Assert.That(report.WouldStart, Is.False, report.Start);
        Assert.That(report.Start, Does.Contain("no checkpoint can be used").And.Contain("restore a backup"));
        LoomException refusal = (await Assert.ThrowsAsync<LoomException>(async () => await cluster.StartAsync(0)))!;
        Assert.That(
            refusal,
            Has.Property("Code")
                .EqualTo(LoomErrorCode.Corruption)
                .And.Message.Contains("no checkpoint")
                .And.Message.Contains("Nothing was changed")
        );
    }

    [Test]
    [Category(Tier.Full)]
    public async Task Without_a_checkpoint_below_the_log_a_member_of_two_starts_without_a_state_and_is_filled()
    {
        await using InProcessCluster<LoomStore> cluster = NewCluster(voters: 2);
        await CutLogAsync(cluster);
        LoomDirectoryReport report = LoomDirectory.Verify(data);
        Assert.That(report.WouldStart, Is.True, report.Start);
        Assert.That(
            report.Start,
            Does.StartWith("without a state: no checkpoint can be used").And.Contain("serves no read")
        );

        LoomStore[] stores = await Task.WhenAll(cluster.Names.Select(cluster.StartAsync));
        LoomStore first = stores[0];
        LoomStore second = stores[1];
        Assert.That(await first.GetAsync(Key(0), ReadConsistency.Linearizable), Is.Not.Null);
        Assert.That(first.Status.KeyCount, Is.EqualTo(second.Status.KeyCount));
    }

    /// <summary>Creates a cluster whose first member uses the directory that the tests examine.</summary>
    private InProcessCluster<LoomStore> NewCluster(int voters)
    {
        ClusterLayout layout = ClusterLayout.OfVoters(voters);
        StoreKind kind = new(options =>
        {
            options.DataDirectory = options.Name == "m0" ? data : options.DataDirectory;
            options.ListenPeerUrls = layout[options.Name].PeerUrls;
            options.SnapshotCount = 1_000;
            options.SnapshotCatchUpEntries = 4_000;
        });
        return new(layout, kind);
    }

    /// <summary>
    /// The first member's log begins after the tail of 4,000 entries that is kept, and its checkpoints are gone.
    /// </summary>
    private async Task CutLogAsync(InProcessCluster<LoomStore> cluster)
    {
        LoomStore[] stores = await Task.WhenAll(cluster.Names.Select(cluster.StartAsync));
        for (int round = 0; round < 9; round++)
        {
            await Task.WhenAll(Enumerable.Range(0, 1_000).Select(i => stores[0].PutAloneAsync(Key(i), Key(round))));
        }

        foreach (string name in cluster.Names)
        {
            await cluster.StopAsync(name);
        }

        Assert.That(LoomDirectory.Verify(data).Raft.Log!.BaseIndex, Is.GreaterThan(0));
        foreach (string path in Directory.GetFiles(Path.Combine(data, "records"), "checkpoint-*"))
        {
            File.Delete(path);
        }
    }

    private static byte[] Key(int number) =>
        Encoding.ASCII.GetBytes(string.Create(CultureInfo.InvariantCulture, $"key-{number:d6}"));

    [UnsupportedOSPlatform("windows")]
    private static string[] Modes(string directory) =>
        [
            .. Directory
                .EnumerateDirectories(directory, "*", SearchOption.AllDirectories)
                .Prepend(directory)
                .Select(path => $"{path}: {File.GetUnixFileMode(path)}"),
        ];

    private async Task FillAsync(int keys)
    {
        await using LoomStore store = await OpenAsync();
        await PutAsync(store, (int)store.Status.KeyCount, keys);
    }

    private static async Task PutAsync(LoomStore store, int from, int keys) =>
        await Task.WhenAll(
            Enumerable
                .Range(from, keys)
                .Select(i => store.PutAsync(Encoding.ASCII.GetBytes($"key-{i:d6}"), new byte[100 + i]))
        );

    private Task<LoomStore> OpenAsync() => LoomStore.OpenAsync(new LoomOptions { DataDirectory = data });

    private async Task<bool> StartsAsync()
    {
        try
        {
            await using LoomStore store = await OpenAsync();
            return true;
        }
        catch (LoomException)
        {
            return false;
        }
    }

    private static IEnumerable<string> Records(string directory) =>
        Directory
            .EnumerateFiles(Path.Combine(directory, "records"), "hlog.log.*", SearchOption.AllDirectories)
            .Where(path => File.ReadAllBytes(path).Any(b => b != 0)) // others are taken ahead
            .Select(path => Path.GetRelativePath(directory, path));

    private static void Flip(string path, long at)
    {
        byte[] bytes = File.ReadAllBytes(path);
        bytes[at] ^= 0x10;
        File.WriteAllBytes(path, bytes);
    }
}
