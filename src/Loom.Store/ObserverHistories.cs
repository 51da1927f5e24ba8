using Loom.Core.Diagnostics;
using Loom.Raft;
using Loom.Raft.Model;
using Loom.Store.Apply;
using Microsoft.Extensions.Logging;

namespace Loom;

/// <summary>
/// Saves an observer's state before the observer follows another history, for example a cluster that was restored from
/// a backup (rule H3). Unless an archive has the newest writes, the state may be their only copy, so it goes into a
/// backup file first. Loom never deletes that file.
/// </summary>
/// <param name="machine">The observer's state machine.</param>
/// <param name="node">Returns the node, which captures the state.</param>
/// <param name="folder">The folder for the backup. It outlasts the observer's temporary folder.</param>
/// <param name="log">Gets a warning with the name of the backup.</param>
internal sealed class ObserverHistories(LoomStateMachine machine, Func<RaftNode> node, string folder, ILogger log)
{
    // An archive is promised to lack at most this much.
    private const long ArchiveLagMilliseconds = 2000;

    private volatile LoomBackupReport[] kept = [];

    /// <summary>
    /// The newest backup in which this observer has saved its data before it followed a cluster with other data, or
    /// null. A backup that an operator has moved or deleted does not count.
    /// </summary>
    public LoomBackupReport? Kept => kept.LastOrDefault(copy => File.Exists(copy.Path));

    public string? Warning() => Kept is { } copy ? Describe(copy) : null;

    /// <summary>
    /// Prepares this observer to follow a cluster that does not continue its revisions, such as a restored one. It
    /// saves the observer's state as a backup if that is newer, and notes that the old revisions end with the next
    /// snapshot.
    /// </summary>
    /// <exception cref="IOException">The backup cannot be written. The message is meant for the operator.</exception>
    public async Task BeforeNewHistoryAsync(HistoryEnd end)
    {
        // A half-imported state is not worth a backup, and etcd still has all of the data.
        if (end.IsNewer && !IsArchived(end) && machine.Current.Import is null)
        {
            try
            {
                kept = [.. kept.Where(copy => File.Exists(copy.Path)), await SaveAsync().ConfigureAwait(false)];
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException or LoomException or RaftException)
            {
                throw new IOException(
                    $"{end.Reason}. The observer has newer data, and follows only when it has kept that in {folder}: {e.Message.TrimEnd('.')}. Fix that, and it goes on. Or save the data with loom backup save, and restart the observer.",
                    e
                );
            }

            log.LogWarning(StoreEvents.CopyKept, "{Copy}", Describe(kept[^1]));
        }

        machine.EndHistoryAtSwitch(end.Reason);
    }

    private bool IsArchived(HistoryEnd end) =>
        machine.ReadTimes(times => times.DateOf(machine.Revision)) <= end.ArchivedUntil + ArchiveLagMilliseconds;

    private static string Describe(LoomBackupReport copy) =>
        $"This observer had entries that its cluster has lost. It has kept its state of revision {copy.Revision} in the backup {copy.Path}. Move that file to a lasting disk, or delete it.";

    private async Task<LoomBackupReport> SaveAsync()
    {
        RaftNodeStatus status = node().Status;
        LoomBackupStream state = new(await node().CaptureSnapshotAsync().ConfigureAwait(false));
        await using (state.ConfigureAwait(false))
        {
            // The name has a random part, because observers may share the folder, and the same revision may come again
            // after members have gone back to older disks.
            string name = $"loom-kept-{status.ClusterId:x}-{state.Revision}-{Guid.NewGuid().ToString("N")[..8]}.backup";
            return await LoomBackup.SaveAsync(state, Path.Combine(folder, name)).ConfigureAwait(false);
        }
    }
}
