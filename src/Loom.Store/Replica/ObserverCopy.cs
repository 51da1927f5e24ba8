using Loom.Core.Diagnostics;
using Loom.Raft;
using Loom.Raft.DataDirectory;
using Loom.Raft.Model;
using Loom.Raft.Platform;
using Loom.Store.Apply;
using Loom.Store.Storage;
using Microsoft.Extensions.Logging;

namespace Loom.Store.Replica;

/// <summary>
/// Makes sure that an observer's data outlasts its process while it may be the last copy (rule H3). It keeps the folder
/// fit for a backup, decides whether the folder stays at a stop, and clears up after earlier observers.
/// </summary>
internal sealed class ObserverCopy : IObserverCopy
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    /// <summary>How long a stop waits for the cluster to confirm that it has this observer's data.</summary>
    private static readonly TimeSpan ConfirmTimeout = TimeSpan.FromSeconds(1);

    private readonly ObserverDirectory directory;
    private readonly IRaftNode node;
    private readonly LoomStateMachine machine;
    private readonly ILogger log;
    private readonly PeriodicTimer timer = new(Interval);
    private readonly Task running;
    private Configuration? saved;
    private bool hasClearedUp;

    public ObserverCopy(ObserverDirectory directory, IRaftNode node, LoomStateMachine machine, ILogger log)
    {
        this.directory = directory;
        this.node = node;
        this.machine = machine;
        this.log = log;
        running = RunAsync();
    }

    public async Task PrepareCloseAsync()
    {
        timer.Dispose();
        await running.ConfigureAwait(false);

        // A store ends only for a history that has all of its writes (rule H2).
        bool hasOwnData = node.Status.AppliedIndex > 0 && !machine.History.HasEnded && !machine.Current.IsCondemned;
        directory.IsKept = hasOwnData && !await IsConfirmedAsync().ConfigureAwait(false);
        if (directory.IsKept)
        {
            SaveConfiguration();
            Report(directory.Folder);
        }
    }

    public void Dispose()
    {
        timer.Dispose();
        directory.Dispose();
    }

    private async Task RunAsync()
    {
        while (await timer.WaitForNextTickAsync().ConfigureAwait(false))
        {
            RaftNodeStatus raft = node.Status;
            if (raft.AppliedIndex == 0)
            {
                continue;
            }

            SaveConfiguration();
            if (!hasClearedUp && !raft.Source.IsNone && raft.AppliedIndex >= raft.CommitIndex)
            {
                hasClearedUp = true;
                directory.DeleteLeftovers(node.Lineage).ForEach(Report);
            }
            else if (!hasClearedUp)
            {
                // Under a steady load, an observer may never be seen to have applied all that is committed.
                hasClearedUp = directory.DeleteLeftovers(node.Lineage).Count == 0;
            }
        }
    }

    /// <summary>
    /// Returns whether a quorum has this observer's data. An open connection does not show that, because the members may
    /// have been lost a moment ago.
    /// </summary>
    private async Task<bool> IsConfirmedAsync()
    {
        if (node.Status.IsCutOff)
        {
            return false;
        }

        using CancellationTokenSource timeout = new(ConfirmTimeout);
        try
        {
            await node.ReadIndexAsync(timeout.Token).ConfigureAwait(false);
            return true;
        }
        catch (Exception exception) when (exception is RaftException or OperationCanceledException)
        {
            return false;
        }
    }

    private void SaveConfiguration()
    {
        Configuration current = node.Configuration;
        if (ReferenceEquals(current, saved))
        {
            return;
        }

        try
        {
            byte[] bytes = ConfigurationCodec.Encode(current);
            SmallFile.Replace(PosixFileSystem.Instance, directory.Folder, ObserverDirectory.ConfigurationFile, bytes);
            saved = current;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException or RaftException)
        {
            // The next tick tries again. Without the file, a backup lacks only the cluster's settings.
        }
    }

    private void Report(string folder) =>
        log.LogWarning(
            StoreEvents.ObserverCopyKept,
            "The folder {Folder} is kept, because no cluster has confirmed that it has all of its data. To save that data, run loom backup save FILE --observer-dir with this folder. Delete the folder if you do not need it",
            folder
        );
}
