using System.Globalization;
using Loom.Store.Backups;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.Backups;

/// <summary>Which options are refused, and when a backup is due.</summary>
internal sealed class BackupSettingsTests : BackupFolderTest
{
    [TestCase("6h", null, "01 00:00", true)]
    [TestCase("6h", "01 01:00", "01 06:59", false)]
    [TestCase("6h", "01 01:00", "01 07:00", true)]
    [TestCase("6h", "09 01:00", "01 07:00", true)]
    [TestCase("30 2 * * *", "01 02:30", "02 02:29", false)]
    [TestCase("30 2 * * *", "01 02:30", "02 02:30", true)]
    [TestCase("30 2 * * *", "01 02:30", "05 14:00", true)]
    [TestCase("@daily", "05 14:00", "05 23:59", false)]
    [TestCase("1d", "01 01:00", "02 00:59", false)]
    [TestCase("1d", "01 01:00", "02 01:00", true)]
    public void A_backup_is_due_at_its_time_or_when_one_was_missed(
        string schedule,
        string? last,
        string now,
        bool isDue
    ) => Assert.That(BackupTimes.Parse(schedule)!.IsDue(last is null ? null : At(last), At(now)), Is.EqualTo(isDue));

    [TestCase("6h", 1, 10)]
    [TestCase("6h", 3, 40)]
    [TestCase("6h", 1000, 1800)]
    [TestCase("1 * * * *", 1000, 60)]
    public void The_pause_after_failures_grows_up_to_the_next_time(string schedule, int failures, int seconds) =>
        Assert.That(
            BackupTimes.Parse(schedule)!.PauseAfter(failures, At("01 00:00")).TotalSeconds,
            Is.EqualTo(seconds)
        );

    [Test]
    public void A_schedule_that_cannot_work_is_refused(
        [Values("0", "5", "10ms", "9000h", "1w", " ", "0 0 30 2 *")] string text
    ) => Assert.That(BackupSettings.Errors(Options(text)).Single(), Does.Contain($"(--backup-schedule) is '{text}'"));

    [Test]
    public async Task Options_that_would_lose_or_expose_backups_open_nothing()
    {
        (Action<LoomOptions> Change, string RequestError)[] cases =
        [
            (options => options.BackupSchedule = "", "no backup is scheduled"),
            (options => options.BackupDirectory = "", "have no folder"),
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

    private static DateTimeOffset At(string dayAndTime) =>
        DateTimeOffset.Parse($"2030-01-{dayAndTime}Z", CultureInfo.InvariantCulture);
}
