using Loom.Server.Cli.Shell;
using Loom.Store;

namespace Loom.Server.Cli.Backups;

/// <summary>What is told of a verified backup.</summary>
internal static class BackupText
{
    public static void Write(DataWriter data, LoomBackupReport report)
    {
        if (data.IsJson)
        {
            data.Json(BackupOutput.Of(report));
            return;
        }

        string member = report.Configuration.Find(report.Source)?.Name ?? $"{report.Source.Value:x}";
        data.Fact("backup", report.Path);
        data.Fact("revision", $"{report.Revision}, {Compaction(report.CompactRevision.Number)}");
        data.Fact("keys", $"{report.Keys}, {report.Records} records");
        if (report.LostValues > 0)
        {
            data.Fact(
                "lost",
                $"{report.LostValues} of these keys have no value: no member had a good copy. Keep an older backup."
            );
        }

        data.Fact("bytes", $"{report.Bytes}");
        data.Fact("hash", report.Hash);
        if (report.KeyId is not null)
        {
            data.Fact("key id", report.KeyId);
        }

        data.Fact("source", $"{member} of cluster {report.ClusterId:x}, entry {report.Index} of term {report.Term}");
    }

    public static string Compaction(long revision) => revision < 0 ? "not compacted" : $"compacted {revision}";
}
