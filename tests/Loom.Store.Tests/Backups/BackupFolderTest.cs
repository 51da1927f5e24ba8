using Loom.Store.Backups;
using NUnit.Framework;

namespace Loom.Store.Tests.Backups;

/// <summary>For each test a folder for backups, a key file beside it, and options that name both.</summary>
internal abstract class BackupFolderTest
{
    protected static readonly byte[] Secret = [.. "a value that must not be seen"u8];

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

    protected LoomOptions Options(string schedule = "1h", string data = "data") =>
        new()
        {
            DataDirectory = Path.Combine(Root, data),
            RecordMemoryBytes = 16 << 20,
            BackupSchedule = schedule,
            BackupDirectory = Folder,
            BackupKeyFile = KeyFile,
        };

    protected string[] Names() =>
        Directory.Exists(Folder)
            ? [.. Directory.GetFiles(Folder).Select(path => Path.GetFileName(path)).Order(StringComparer.Ordinal)]
            : [];

    /// <summary>The scheduled backups by their names alone: it opens no file that a member may be writing or deleting.</summary>
    protected BackupName[] Scheduled() => [.. Names().Select(BackupName.Parse).OfType<BackupName>()];
}
