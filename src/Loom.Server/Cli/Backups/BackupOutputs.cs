using Loom.Server.Cli.Shell;

namespace Loom.Server.Cli.Backups;

/// <summary>The JSON output for a backup that was saved or tested.</summary>
internal readonly struct BackupOutput(LoomBackupReport report) : IJsonOutput
{
    public string File => report.Path;
    public long Revision => report.Revision.Number;
    public long CompactRevision => report.CompactRevision.Number;
    public long Keys => report.KeyCount;
    public long Records => report.RecordCount;
    public long LostValues => report.LostValueCount;
    public long Bytes => report.SizeBytes;
    public string Hash => report.Hash;
    public string? KeyId => report.EncryptionKeyId;
    public string? CompleteUntil => BackupText.Until(report);
    public long Index => report.Index;
    public long Term => report.Term;
    public string ClusterId => $"{report.ClusterId:x}";
    public string MemberId => $"{report.Source.Value:x}";
}

/// <summary>The JSON output of <c>loom backup key</c>.</summary>
internal sealed record BackupKeyOutput(string File, string KeyId, IEnumerable<string> OlderKeyIds) : IJsonOutput;

/// <summary>
/// One backup in the JSON output of <c>loom backup list</c>. Only a period of an archive has a start.
/// </summary>
internal sealed record BackupFileOutput(
    string File,
    string Time,
    long Bytes,
    IEnumerable<string> KeyIds,
    string? From,
    string? ClusterId,
    long? Revision,
    long? Keys
) : IJsonOutput;

/// <summary>The JSON output for a data directory that was restored.</summary>
internal readonly struct RestoreOutput(LoomRestoreReport report, bool dry) : IJsonOutput
{
    public bool DryRun => dry;
    public string File => report.Backup.Path;
    public string Hash => report.Backup.Hash;
    public string? CompleteUntil => BackupText.Until(report.Backup);
    public string? Replaces => report.ReplacedCluster is { } id ? $"{id:x}" : null;
    public string DataDir => report.DataDirectory;
    public string Name => report.MemberName;
    public long BackupRevision => report.Backup.Revision.Number;
    public long Revision => report.Revision.Number;
    public long CompactRevision => report.CompactRevision.Number;
    public long Epoch => report.Epoch;
    public long Keys => report.Backup.KeyCount;
    public long Records => report.RecordCount;
    public IEnumerable<string> Members => report.Configuration.Members.Select(member => member.Name);
    public IEnumerable<string> Settings => report.Settings.Select(one => $"{one.Name}={one.Value}");
}
