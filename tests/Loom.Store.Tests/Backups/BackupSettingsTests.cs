using Loom.Store.Backups;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.Backups;

/// <summary>Which options are refused.</summary>
internal sealed class BackupSettingsTests : BackupFolderTest
{
    [Test]
    public async Task Options_that_would_lose_or_expose_backups_open_nothing()
    {
        (Action<LoomOptions> Change, string RequestError)[] cases =
        [
            (options => options.RestoreAt = "2030-01-04T14:05:00", "and a zone"),
            (options => options.ReplacesCluster = "production", "use the id"),
            (options => options.BackupDirectory = "", "have no place"),
            (options => options.IgnoreBackupsOf = ["all"], "use ids of clusters"),
            (
                options => options.BackupDirectory = Path.Combine(options.DataDirectory, "b"),
                "inside the data directory"
            ),
            (options => options.BackupDirectory = Root, "inside the folder of the backups"),
            (options => options.BackupKeyFile += "-missing", "(--backup-key-file) cannot be used"),
        ];
        foreach ((Action<LoomOptions> change, string fault) in cases)
        {
            LoomOptions options = Options();
            change(options);
            LoomException? refusal = await Assert.ThrowsAsync<LoomException>(async () =>
                await LoomStore.OpenAsync(options)
            );
            Assert.That(refusal, ErrorCode.Is(LoomErrorCode.CannotOpen).And.Message.Contains(fault));
        }

        Assert.That(Directory.GetDirectories(Root), Is.Empty);
        Assert.That(BackupSettings.Errors(Options(data: "back")), Is.Empty, "a name that begins alike is not inside");
    }
}
