using Loom.Raft;
using Loom.Raft.Model;
using Loom.Store.Apply;
using Loom.Store.Diagnostics;
using Microsoft.Extensions.Logging;

namespace Loom;

/// <summary>
/// What an observer's store does before it follows another history (H3). Its state may be the only copy of the newest
/// writes, so it goes into a backup first. No part of Loom deletes that file.
/// </summary>
/// <param name="machine">The state.</param>
/// <param name="node">Captures it.</param>
/// <param name="folder">Outlasts the observer's own folder.</param>
/// <param name="log">Gets the name of the backup.</param>
internal sealed class ObserverHistories(LoomStateMachine machine, Func<RaftNode> node, string folder, ILogger log)
{
    private volatile LoomBackupReport[] kept = [];

    /// <summary>The newest backup that an operator has not moved or deleted yet.</summary>
    public LoomBackupReport? Kept => kept.LastOrDefault(copy => File.Exists(copy.Path));

    public string? Warning() => Kept is { } copy ? Describe(copy) : null;

    /// <exception cref="IOException">The backup cannot be written. The message is for the operator.</exception>
    public async Task BeforeNewHistoryAsync(HistoryEnd end)
    {
        // A part of an import is no backup, and etcd still has all of it.
        if (end.IsNewer && machine.Current.Import is null)
        {
            try
            {
                kept = [.. kept.Where(copy => File.Exists(copy.Path)), await SaveAsync().ConfigureAwait(false)];
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException or LoomException or RaftException)
            {
                throw new IOException(
                    $"{end.Reason}. The observer has newer data, and follows only when it has kept that in {folder}: {e.Message.TrimEnd('.')}. Mend that, and it goes on. Or save the data with loom backup save, and restart the observer.",
                    e
                );
            }

            log.LogWarning(StoreEvents.CopyKept, "{Copy}", Describe(kept[^1]));
        }

        machine.EndHistoryAtSwitch(end.Reason);
    }

    private static string Describe(LoomBackupReport copy) =>
        $"This observer had entries that its cluster has lost. It has kept its state of revision {copy.Revision} in the backup {copy.Path}. Move that file to a lasting disk, or delete it.";

    private async Task<LoomBackupReport> SaveAsync()
    {
        RaftNodeStatus status = node().Status;
        LoomBackupStream state = new(await node().CaptureSnapshotAsync().ConfigureAwait(false));
        await using (state.ConfigureAwait(false))
        {
            // Observers may share the folder, and the same revision may come again after disks went back.
            string name = $"loom-kept-{status.ClusterId:x}-{state.Revision}-{Guid.NewGuid().ToString("N")[..8]}.backup";
            return await LoomBackup.SaveAsync(state, Path.Combine(folder, name)).ConfigureAwait(false);
        }
    }
}
