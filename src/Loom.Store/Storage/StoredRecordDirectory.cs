using Loom.Raft;
using Loom.Store.Mvcc;

namespace Loom.Store.Storage;

/// <summary>
/// The records of a member that does not run: the newest checkpoint that is whole, else the one before it, as an open
/// would choose. Nothing in the directory changes.
/// </summary>
/// <param name="path">The records directory.</param>
internal sealed class StoredRecordDirectory(string path) : IRecordDirectory
{
    private readonly CheckpointFiles files = new(path);

    public OpenedRecords Open(StateOrigin origin, Func<StoredState, IRecordRebuild> rebuild)
    {
        List<string> damage = [];
        foreach ((string name, Func<CheckpointFile> read) in Candidates(origin.LogBase))
        {
            try
            {
                CheckpointFile file = read();
                RequireOurs(name, file, origin);
                return new OpenedRecords(
                    new StoredRecords(
                        new(RecordGenerations.PathOf(path, file.Generation), file, name, () => rebuild(file.Stored))
                    ),
                    file.Stored,
                    PreviousIndex: 0
                );
            }
            catch (Exception e) when (e is LoomException or IOException)
            {
                damage.Add(e.Message);
            }
        }

        // A log that begins at its first entry leads to the whole state.
        return origin.LogBase == 0
            ? new OpenedRecords(new StoredRecords(null), State: null, PreviousIndex: 0)
            : throw new SnapshotNeededException(
                origin.LogBase,
                damage.Count == 0 ? $"{path} holds no checkpoint" : string.Join(" ", damage)
            );
    }

    public void Condemn() => throw OnlyRead();

    public IRecordInstallation BeginInstall() => throw OnlyRead();

    /// <summary>
    /// Newest first. Behind them the state with which the log began, if the member stopped before it was put in force.
    /// </summary>
    private IEnumerable<(string Name, Func<CheckpointFile> Read)> Candidates(long logBase)
    {
        if (!Directory.Exists(path))
        {
            yield break;
        }

        foreach (CheckpointName name in files.IsCondemned ? [] : files.List().Where(name => name.Index >= logBase))
        {
            yield return (files.PathOf(name), () => files.Read(name));
        }

        if (logBase > 0 && files.ListInstalled().Contains(logBase))
        {
            yield return (files.PathOfInstalled(logBase), () => files.ReadInstalled(logBase));
        }
    }

    private static void RequireOurs(string name, CheckpointFile file, StateOrigin origin)
    {
        // A state that was restored belongs to no cluster until the first checkpoint.
        if (file.Member != origin.Member || (file.ClusterId != origin.ClusterId && file.ClusterId != 0))
        {
            throw new CheckpointDamagedException(name, 16, "it belongs to another member or cluster");
        }
    }

    private InvalidOperationException OnlyRead() => new($"{path} is only looked at: nothing may change it");
}
