using System.Diagnostics.Metrics;
using Loom.Store.Model;

namespace Loom.Store.Backups;

/// <summary>The metrics of the archive. Each gauge has an alert (packaging/monitoring/alerts.yml).</summary>
internal static class ArchiveMetrics
{
    public static void Register(Meter meter, Func<ArchiveStatus> status, Func<long> failures)
    {
        _ = meter.CreateObservableGauge(
            "loom.backup.unarchived",
            () => status().UnarchivedSeconds,
            "s",
            "How far back a restore with this member's keys would land: the writes of this time would be lost with all members."
        );
        _ = meter.CreateObservableGauge(
            "loom.backup.damaged",
            () => status().Damage is null ? 0 : 1,
            description: "1 if a file of the archive has vanished or is damaged."
        );
        _ = meter.CreateObservableGauge(
            "loom.backup.failing",
            () => status().Problem is null ? 0 : 1,
            description: "1 while pieces, bases, merges or retention fail."
        );
        _ = meter.CreateObservableGauge(
            "loom.backup.keys_differ",
            () => status().KeyProblem is null ? 0 : 1,
            description: "1 if this member lacks a key of the archive, or another member encrypts with another key."
        );
        _ = meter.CreateObservableCounter(
            "loom.backup.failures",
            failures,
            description: "Attempts to write the archive that failed since this member started."
        );
    }
}
