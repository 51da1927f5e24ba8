using System.Text.Json.Serialization;
using Loom.Server.Cli.Shell;
using Loom.Store;

namespace Loom.Server.Cli.Backups;

internal sealed record BackupOutput(
    string File,
    long Revision,
    long CompactRevision,
    long Keys,
    long Records,
    long LostValues,
    long Bytes,
    string Hash,
    string? KeyId,
    long Index,
    long Term,
    string ClusterId,
    string MemberId
) : IJsonOutput
{
    public static BackupOutput Of(LoomBackupReport report) =>
        new(
            report.Path,
            report.Revision.Number,
            report.CompactRevision.Number,
            report.Keys,
            report.Records,
            report.LostValues,
            report.Bytes,
            report.Hash,
            report.KeyId,
            report.Index,
            report.Term,
            $"{report.ClusterId:x}",
            $"{report.Source.Value:x}"
        );
}

internal sealed record BackupKeyOutput(string File, string KeyId, IEnumerable<string> OlderKeyIds) : IJsonOutput;

/// <summary>Only the name of a scheduled backup tells its member.</summary>
internal sealed record BackupFileOutput(
    string File,
    string Time,
    long Bytes,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] string? KeyId,
    string? Member,
    string? ClusterId,
    long? Revision,
    long? Keys
) : IJsonOutput;

internal sealed record BackupListOutput(IEnumerable<BackupFileOutput> Backups) : IJsonOutput;

internal sealed record RestoreOutput(
    bool DryRun,
    string File,
    string Hash,
    string DataDir,
    string Name,
    long BackupRevision,
    long Revision,
    long CompactRevision,
    long Epoch,
    long Keys,
    long Records,
    IEnumerable<string> Members,
    IEnumerable<string> Settings
) : IJsonOutput
{
    public static RestoreOutput Of(LoomRestoreReport report, bool dry) =>
        new(
            dry,
            report.Backup.Path,
            report.Backup.Hash,
            report.DataDirectory,
            report.Name,
            report.Backup.Revision.Number,
            report.Revision.Number,
            report.CompactRevision.Number,
            report.Epoch,
            report.Backup.Keys,
            report.Records,
            report.Members.Members.Select(member => member.Name),
            report.Settings.Select(one => $"{one.Name}={one.Value}")
        );
}
