using System.Diagnostics;
using Loom.Store.Backups;
using Loom.Store.Model;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.Backups;

/// <summary>For each test a folder for backups, a key file beside it, and options that name both.</summary>
internal abstract class BackupFolderTest
{
    protected static readonly byte[] Secret = [.. "a value that must not be seen"u8];

    protected static readonly ArchivePace Fast = new() { Round = TimeSpan.FromMilliseconds(25) };

    protected string Root { get; private set; } = "";

    protected string Folder => Path.Combine(Root, "backups");

    protected string KeyFile => Path.Combine(Root, "key");

    protected LoomBackupKeys Keys => LoomBackupKeys.Load(KeyFile);

    [SetUp]
    public void CreateRoot()
    {
        Root = Directory.CreateTempSubdirectory("loom-backups-").FullName;
        _ = LoomBackupKeys.Create(KeyFile);
    }

    [TearDown]
    public void DeleteRoot() => Directory.Delete(Root, recursive: true);

    protected LoomOptions Options(string data = "data") =>
        new()
        {
            DataDirectory = Path.Combine(Root, data),
            RecordMemoryBytes = 16 << 20,
            ArchivePace = Fast,
            BackupDirectory = Folder,
            BackupKeyFile = KeyFile,
        };

    protected string[] Names() =>
        Directory.Exists(Folder)
            ? [.. Directory.GetFiles(Folder).Select(path => Path.GetFileName(path)).Order(StringComparer.Ordinal)]
            : [];

    /// <summary>The archive by its names alone: it opens no file that a member may be writing or deleting.</summary>
    protected ArchiveFile[] Archived() => [.. Names().Select(name => ArchiveFile.Parse(name)).OfType<ArchiveFile>()];

    protected string PathOf(ArchiveFile file) => Path.Combine(Folder, file.Name);

    /// <summary>Waits until the store says that all writes so far can be restored.</summary>
    protected static Task BackedUpAsync(LoomStore store)
    {
        long since = Stopwatch.GetTimestamp();
        return Wait.UntilAsync(
            () =>
                Stopwatch.GetElapsedTime(since) is var waited
                && store.Replica.Archive is { From: not null } archive
                && archive.UnarchivedSeconds < waited.TotalSeconds,
            () => $"{store.Replica.Archive}"
        );
    }

    /// <summary>Returns a time that lies after all writes so far, and before all later ones.</summary>
    protected static async Task<DateTimeOffset> BetweenWritesAsync()
    {
        DateTimeOffset now = DateTimeOffset.UtcNow;
        await Wait.UntilAsync(() => DateTimeOffset.UtcNow > now.AddMilliseconds(2));
        return now;
    }
}
