using Loom.Server.Cli.Shell;
using Loom.Server.Errors;
using Loom.Store.Backups;

namespace Loom.Server.Cli.Backups;

/// <summary>Prints the facts of a verified backup.</summary>
internal static class BackupText
{
    public static void Write(DataWriter data, LoomBackupReport report)
    {
        string member = report.Configuration.Find(report.Source)?.Name ?? $"{report.Source.Value:x}";
        data.Facts(
            new BackupOutput(report),
            ("backup", report.Path),
            ("until", Until(report)),
            ("revision", $"{report.Revision}, {Compaction(report.CompactRevision.Number)}"),
            ("keys", $"{report.KeyCount}, {report.RecordCount} records"),
            ("bytes", $"{report.SizeBytes}"),
            ("hash", report.Hash),
            ("key id", report.EncryptionKeyId),
            ("source", $"{member} of cluster {report.ClusterId:x}, entry {report.Index} of term {report.Term}")
        );
    }

    /// <summary>
    /// Warns if the backup has keys without a value, and returns the exit code. The code carries the warning too, so
    /// that a script that reads only one field of the output still notices.
    /// </summary>
    public static int WarnOfLostValues(LoomBackupReport report, CommandSession session)
    {
        if (report.LostValueCount == 0)
        {
            return ExitCode.Ok;
        }

        session.Note(
            $"warning: {report.LostValueCount} keys of this backup have no value, because no member had a good copy. Keep an older backup"
        );
        return ExitCode.Warning;
    }

    public static string? Until(LoomBackupReport report) =>
        report.CompleteUntil is { } until ? ArchiveErrors.Text(until) : null;

    public static string Compaction(long revision) => revision < 0 ? "not compacted" : $"compacted {revision}";
}
