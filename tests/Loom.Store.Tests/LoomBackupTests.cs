using System.Diagnostics;
using System.Text;
using Loom.Store.Tests.Snapshots;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests;

/// <summary>Backups as files: what has the name is whole; what is not has no name.</summary>
internal sealed class LoomBackupTests
{
    private string root = "";
    private string file = "";

    [SetUp]
    public void CreateRoot()
    {
        root = Directory.CreateTempSubdirectory("loom-backup-").FullName;
        file = Path.Combine(root, "backup");
    }

    [TearDown]
    public void DeleteRoot() => Directory.Delete(root, recursive: true);

    [Test]
    public async Task A_backup_that_was_saved_is_there_and_whole()
    {
        byte[] archive = await ArchiveAsync();
        LoomBackupReport saved = await LoomBackup.SaveAsync(new MemoryStream(archive), file);
        Assert.That(saved.Path, Is.EqualTo(file));
        Assert.That(await File.ReadAllBytesAsync(file), Is.EqualTo(archive));
        LoomBackupReport again = await LoomBackup.VerifyAsync(file);
        Assert.That(again, Is.EqualTo(saved with { Configuration = again.Configuration }));
        Assert.That(Names(), Is.EqualTo((string[])["backup"]));
        if (!OperatingSystem.IsWindows())
        {
            Assert.That(
                File.GetUnixFileMode(file),
                Is.EqualTo(UnixFileMode.UserRead | UnixFileMode.UserWrite),
                "it holds everything, passwords' hashes too"
            );
        }
    }

    /// <summary>
    /// Another user who can write to the directory may have made the file beside: one that stays open to that user
    /// under another name, or a link to somewhere else.
    /// </summary>
    [TestCase("-P")]
    [TestCase("-s")]
    [System.Runtime.Versioning.UnsupportedOSPlatform("windows")]
    public async Task A_file_that_is_there_already_gets_nothing_of_a_backup(string kind)
    {
        byte[] archive = await ArchiveAsync();
        string theirs = Path.Combine(root, "theirs");
        await File.WriteAllTextAsync(theirs, "theirs");
        using (Process link = Process.Start("ln", [kind, theirs, file + ".part"]))
        {
            await link.WaitForExitAsync();
        }

        Assert.That(File.Exists(file + ".part"));
        await LoomBackup.SaveAsync(new MemoryStream(archive), file);
        Assert.That(await File.ReadAllTextAsync(theirs), Is.EqualTo("theirs"));
        Assert.That(
            (File.GetUnixFileMode(file), new FileInfo(file).LinkTarget),
            Is.EqualTo((UnixFileMode.UserRead | UnixFileMode.UserWrite, (string?)null))
        );
    }

    [Test]
    public async Task Nothing_is_overwritten_unless_it_is_asked_for()
    {
        await File.WriteAllTextAsync(file, "precious");
        LoomException refusal = (
            await Assert.ThrowsAsync<LoomException>(async () =>
                await LoomBackup.SaveAsync(new MemoryStream(await ArchiveAsync()), file)
            )
        )!;
        Assert.That(refusal.Code, Is.EqualTo(LoomErrorCode.TargetExists));
        Assert.That(await File.ReadAllTextAsync(file), Is.EqualTo("precious"));
        await LoomBackup.SaveAsync(
            new MemoryStream(await ArchiveAsync()),
            file,
            new LoomBackupSaveOptions { Overwrite = true }
        );
        Assert.That((await LoomBackup.VerifyAsync(file)).Revision.Number, Is.EqualTo(2));
        Assert.That(Names(), Is.EqualTo((string[])["backup"]));
    }

    [Test]
    public async Task A_stream_that_breaks_off_leaves_no_file_and_the_old_one_as_it_was()
    {
        byte[] archive = await ArchiveAsync();
        await LoomBackup.SaveAsync(new MemoryStream(archive), file);
        await Assert.ThrowsAsync<IOException>(() =>
            LoomBackup.SaveAsync(new Breaking(archive[..600]), file, new LoomBackupSaveOptions { Overwrite = true })
        );
        Assert.That(Names(), Is.EqualTo((string[])["backup"]));
        Assert.That(await File.ReadAllBytesAsync(file), Is.EqualTo(archive));

        // One that merely ends.
        LoomException damage = (
            await Assert.ThrowsAsync<LoomException>(() =>
                LoomBackup.SaveAsync(new MemoryStream(archive[..600]), Path.Combine(root, "other"))
            )
        )!;
        Assert.That(damage.Code, Is.EqualTo(LoomErrorCode.Corruption));
        Assert.That(damage.Message, Does.Contain("ends too early"));
        Assert.That(Names(), Is.EqualTo((string[])["backup"]));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task Two_backups_into_one_file_do_not_mix()
    {
        byte[] archive = await ArchiveAsync();
        TaskCompletionSource begun = new(),
            go = new();
        Task<LoomBackupReport> first = LoomBackup.SaveAsync(new Waiting(archive, begun, go.Task), file);
        await begun.Task;
        await Assert.ThrowsAsync<IOException>(() => LoomBackup.SaveAsync(new MemoryStream(archive), file));

        // Under another spelling of the path, only the lock of the file stops it, as it stops another process.
        await Assert.ThrowsAsync<IOException>(() =>
            LoomBackup.SaveAsync(new MemoryStream(archive), Path.Combine(root, ".", "backup"))
        );
        go.SetResult();
        Assert.That((await first).Revision.Number, Is.EqualTo(2));
    }

    /// <summary>
    /// Each writer overwrites its own key in turn and a common one, so that a state at any revision is known from the
    /// revision alone.
    /// </summary>
    [Test]
    [Category(Tier.Slow)]
    public async Task A_backup_while_writes_go_on_is_the_state_at_its_revision()
    {
        string data = Path.Combine(root, "data");
        await using LoomStore store = await LoomStore.OpenAsync(new LoomOptions { DataDirectory = data });
        for (int i = 0; i < 200; i++)
        {
            await store.PutAsync(Encoding.ASCII.GetBytes($"old-{i:d4}"), new byte[3000]);
        }

        using CancellationTokenSource end = new();
        Task writing = Task.WhenAll(Enumerable.Range(0, 4).Select(w => WriteAsync(store, w, end.Token)));
        for (int round = 0; round < 5; round++)
        {
            await Task.Delay(30);
            string name = $"{file}-{round}";
            await using LoomBackupStream backup = (LoomBackupStream)await store.Maintenance.OpenBackupAsync();
            LoomBackupReport report = await LoomBackup.SaveAsync(new Slow(backup), name);
            Assert.That(report.Revision, Is.EqualTo(backup.Revision));
            HashResult there = await store.Maintenance.ComputeHashAsync(backup.Revision);
            Assert.That(
                await RestoredState.HashOfAsync(name, there.HashedRevision.Number),
                Is.EqualTo(there.Hash),
                $"round {round}"
            );
        }

        await end.CancelAsync();
        await writing;
    }

    [Test]
    public async Task Two_at_a_time_and_a_place_is_free_again_when_one_ends()
    {
        await using LoomStore store = await LoomStore.OpenAsync(
            new LoomOptions { DataDirectory = Path.Combine(root, "data") }
        );
        await store.PutAsync("a"u8.ToArray(), "1"u8.ToArray());
        LoomBackupStream first = (LoomBackupStream)await store.Maintenance.OpenBackupAsync(),
            second = (LoomBackupStream)await store.Maintenance.OpenBackupAsync();
        Assert.That(
            (await Assert.ThrowsAsync<LoomException>(async () => await store.Maintenance.OpenBackupAsync()))!.Code,
            Is.EqualTo(LoomErrorCode.Overloaded)
        );
        await first.DisposeAsync();
        await (await store.Maintenance.OpenBackupAsync()).DisposeAsync();
        await second.DisposeAsync();
    }

    private static async Task WriteAsync(LoomStore store, int writer, CancellationToken end)
    {
        for (int i = 0; !end.IsCancellationRequested; i++)
        {
            byte[] key = Encoding.ASCII.GetBytes($"key-{writer}-{i % 50}");
            if (i % 10 == 9)
            {
                await store.DeleteAsync(KeyRange.Single(key), CancellationToken.None);
            }
            else
            {
                await store.PutAsync(key, new byte[500], LeaseId.None, CancellationToken.None);
            }
        }
    }

    private static async Task<byte[]> ArchiveAsync()
    {
        await using LoomStore store = ImmediateNode.OpenStore();
        await store.PutAsync("a"u8.ToArray(), new byte[1000]);
        return await BackupFormatTests.BackupOfAsync(store);
    }

    private string[] Names() =>
        [
            .. Directory
                .EnumerateFileSystemEntries(root)
                .Select(path => Path.GetFileName(path))
                .Order(StringComparer.Ordinal),
        ];

    private sealed class Breaking(byte[] bytes) : MemoryStream(bytes)
    {
        public override Task CopyToAsync(Stream destination, int bufferSize, CancellationToken cancellationToken) =>
            base.CopyToAsync(destination, bufferSize, cancellationToken)
                .ContinueWith(_ => throw new IOException("broken"), TaskScheduler.Default);
    }

    private sealed class Waiting(byte[] bytes, TaskCompletionSource begun, Task go) : MemoryStream(bytes)
    {
        public override async Task CopyToAsync(Stream destination, int bufferSize, CancellationToken cancellationToken)
        {
            begun.SetResult();
            await go;
            await base.CopyToAsync(destination, bufferSize, cancellationToken);
        }
    }

    private sealed class Slow(LoomBackupStream source) : MemoryStream
    {
        public override async Task CopyToAsync(Stream destination, int bufferSize, CancellationToken cancellationToken)
        {
            byte[] buffer = new byte[16 * 1024];
            for (int count; (count = await source.ReadAsync(buffer, cancellationToken)) > 0; )
            {
                await destination.WriteAsync(buffer.AsMemory(0, count), cancellationToken);
                await Task.Delay(1, cancellationToken);
            }
        }
    }
}
