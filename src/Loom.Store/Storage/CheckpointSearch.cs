using Loom.Core.Diagnostics;
using Loom.Raft;
using Microsoft.Extensions.Logging;

namespace Loom.Store.Storage;

/// <summary>
/// Finds the checkpoints from which a member can start: those whose file is intact, and whose index the Raft log
/// continues. It does not look at the records.
/// </summary>
/// <param name="files">The checkpoint files of the records directory.</param>
/// <param name="whose">The member and its cluster, and the index at which its Raft log starts.</param>
/// <param name="log">Gets a warning for each damaged file.</param>
internal sealed class CheckpointSearch(CheckpointFiles files, StateOrigin whose, ILogger log)
{
    /// <summary>For each checkpoint that <see cref="Run"/> has found unusable, the exception that says why.</summary>
    public List<Exception> Damage { get; } = [];

    /// <summary>
    /// Finishes an interrupted installation of a snapshot, and returns the usable checkpoints, newest first.
    /// </summary>
    /// <exception cref="RaftException">CannotOpen: a checkpoint belongs to another cluster or member, or to a newer
    /// version.</exception>
    public List<KeptCheckpoint> Run()
    {
        FinishInstallation();
        if (!files.IsCondemned)
        {
            return ReadAll();
        }

        Damage.Add(
            new CheckpointDamagedException(
                files.Directory,
                0,
                "the state in it was found to differ from that of the majority"
            )
        );
        return [];
    }

    /// <summary>
    /// Adopts an installed snapshot if the Raft log already starts at its index, but the member stopped before it had
    /// switched to it (rule S3). Any other installed snapshot is ignored, because it may not even be newer than the
    /// checkpoints here.
    /// </summary>
    private void FinishInstallation()
    {
        long newest = files.List().FirstOrDefault().Index;
        if (
            whose.LogBase == 0
            || (newest >= whose.LogBase && !files.IsCondemned)
            || !files.ListInstalled().Contains(whose.LogBase)
        )
        {
            return;
        }

        if (ReadInstalled() is not { } installed)
        {
            return;
        }

        if (installed.ClusterId == 0 && installed.Member == whose.Member)
        {
            // The state was restored from a backup, before the new cluster had formed and got its id.
            installed = installed with { ClusterId = whose.ClusterId };
            files.WriteInstalled(installed);
        }

        RequireOurs(installed);
        files.Adopt(whose.LogBase);
        files.DeleteAll(name => name != new CheckpointName(whose.LogBase));
        files.Acquit();
    }

    private CheckpointFile? ReadInstalled()
    {
        try
        {
            return files.ReadInstalled(whose.LogBase);
        }
        catch (Exception e) when (e is CheckpointDamagedException or IOException && OpenProblem.Of(e) is null)
        {
            log.LogWarning(
                StoreEvents.InstalledStateDamaged,
                "The installed state at entry {Index} cannot be used: {Damage}",
                whose.LogBase,
                e.Message
            );
            Damage.Add(e);
            return null;
        }
    }

    private List<KeptCheckpoint> ReadAll()
    {
        List<KeptCheckpoint> whole = [];
        foreach (CheckpointName name in files.List())
        {
            try
            {
                CheckpointFile file = files.Read(name);
                RequireOurs(file);
                if (name.Index >= whose.LogBase)
                {
                    whole.Add(new(name, file));
                }
                else
                {
                    Damage.Add(
                        new IOException(
                            $"{files.PathOf(name)} ends at entry {name.Index}, and the log begins after entry {whose.LogBase}."
                        )
                    );
                }
            }
            catch (Exception e) when (e is CheckpointDamagedException or IOException && OpenProblem.Of(e) is null)
            {
                log.LogWarning(
                    StoreEvents.CheckpointDamaged,
                    "The checkpoint at entry {Index} cannot be used: {Damage}",
                    name.Index,
                    e.Message
                );
                Damage.Add(e);
            }
        }

        return whole;
    }

    private void RequireOurs(CheckpointFile file)
    {
        if (file.ClusterId != whose.ClusterId || file.Member != whose.Member)
        {
            throw RaftException.CannotOpen(
                $"{files.PathOf(new CheckpointName(file.Index))} belongs to the member {file.Member} of cluster {file.ClusterId:x}, this is {whose.Member} of {whose.ClusterId:x}. Put the right directory in its place, or move this one away"
            );
        }
    }
}
