using Microsoft.Extensions.Logging;

namespace Loom.Store.Backups;

/// <summary>
/// The log events of scheduled backups (docs/reference/logging.md). Users filter by id, so never change one.
/// </summary>
internal static class BackupEvents
{
    public const string Category = "Loom.Store.Backups";

    public static readonly EventId BackupsScheduled = new(3501, nameof(BackupsScheduled));
    public static readonly EventId BackupsNotEncrypted = new(3502, nameof(BackupsNotEncrypted));
    public static readonly EventId BackupTaken = new(3503, nameof(BackupTaken));
    public static readonly EventId BackupFailed = new(3504, nameof(BackupFailed));
    public static readonly EventId BackupDeleted = new(3505, nameof(BackupDeleted));
    public static readonly EventId BackupNotDeleted = new(3506, nameof(BackupNotDeleted));
    public static readonly EventId BackupEmpty = new(3550, nameof(BackupEmpty));
    public static readonly EventId BackupRestored = new(3551, nameof(BackupRestored));
    public static readonly EventId BackupNotRestored = new(3552, nameof(BackupNotRestored));
    public static readonly EventId RestoreDiffers = new(3553, nameof(RestoreDiffers));
}
