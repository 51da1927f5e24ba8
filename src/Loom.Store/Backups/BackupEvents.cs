using Microsoft.Extensions.Logging;

namespace Loom.Store.Backups;

/// <summary>
/// The log events of backups and restores (docs/reference/logging.md). Users filter by id, so never change one.
/// </summary>
internal static class BackupEvents
{
    public const string Category = "Loom.Store.Backups";

    public static readonly EventId ArchiveConfigured = new(3501, nameof(ArchiveConfigured));
    public static readonly EventId BackupsNotEncrypted = new(3502, nameof(BackupsNotEncrypted));
    public static readonly EventId BaseWritten = new(3503, nameof(BaseWritten));
    public static readonly EventId BackupFailed = new(3504, nameof(BackupFailed));
    public static readonly EventId ArchiveGap = new(3505, nameof(ArchiveGap));
    public static readonly EventId ArchiveDamaged = new(3506, nameof(ArchiveDamaged));
    public static readonly EventId LastWritesNotArchived = new(3507, nameof(LastWritesNotArchived));
    public static readonly EventId BackupRestored = new(3551, nameof(BackupRestored));
    public static readonly EventId BackupNotRestored = new(3552, nameof(BackupNotRestored));
    public static readonly EventId RestoreDiffers = new(3553, nameof(RestoreDiffers));
    public static readonly EventId RestoreRuns = new(3554, nameof(RestoreRuns));
}
