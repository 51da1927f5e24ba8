using Loom.Raft;
using Loom.Store.Diagnostics;
using Microsoft.Extensions.Logging;

namespace Loom.Store.Storage;

/// <summary>
/// Finds the checkpoints of a records directory that are whole and that the log goes on from. Records are not looked at
/// here.
/// </summary>
/// <param name="files">The checkpoint files.</param>
/// <param name="whose">The member, and where its log begins.</param>
/// <param name="log">Told of each file that cannot be used.</param>
internal sealed class CheckpointSearch(CheckpointFiles files, StateOrigin whose, ILogger log)
{
    /// <summary>Why files cannot be used.</summary>
    public List<Exception> Damage { get; } = [];

    /// <summary>Newest first.</summary>
    /// <exception cref="RaftException">CannotOpen: they belong to another cluster or member, or to a newer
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
    /// S3: the log stands on a snapshot that was installed whole, and the member stopped before it was put in force.
    /// Any other installation is of no use: it may not even be newer than what is here.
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
            // Restored from a backup, before the cluster that it is for had formed and had an id.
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
