using Loom.Raft;
using Loom.Store.Mvcc;
using Loom.Store.State;

namespace Loom.Store.Storage;

/// <summary>
/// Opens the records of a stopped member for reading, and changes no file. It opens the checkpoint that the member
/// itself would open. If none is usable, it combines a checkpoint with the intact records of all given directories
/// (rule S9).
/// </summary>
/// <param name="path">The path of the member's records directory.</param>
/// <param name="others">The records directories of other members of the same cluster.</param>
internal sealed class StoredRecordDirectory(string path, IReadOnlyList<string> others) : IRecordDirectory
{
    private readonly RecordSalvage copies = new(others.Prepend(path).SelectMany(WithGivenUp));
    private readonly List<string> damage = [];

    /// <summary>
    /// True if the opened state had to be combined from several sources. The member itself could not start from its
    /// directory.
    /// </summary>
    public bool IsJoined { get; private set; }

    public OpenedRecords Open(StateOrigin origin, Func<StoredState, IRecordRebuild> rebuild)
    {
        // Without a Raft log, only the member's own checkpoints can show what it held.
        bool hasLog = origin.LogLast < long.MaxValue;
        OpenedRecords empty = new(new StoredRecords(null, copies), State: null, PreviousIndex: 0);
        damage.Clear();
        IsJoined = false;
        if ((TryOpen(path, origin, rebuild) ?? (hasLog && origin.LogBase == 0 ? empty : null)) is { } own)
        {
            return own;
        }

        IsJoined = true;
        return WithGivenUp(path)
            .Concat(hasLog ? others.SelectMany(WithGivenUp) : [])
            .Select(directory => TryOpen(directory, origin, rebuild))
            .FirstOrDefault(opened => opened is not null)
            ?? (
                origin.LogBase == 0
                    ? empty
                    : throw new SnapshotNeededException(
                        origin.LogBase,
                        damage.Count == 0 ? $"{path} holds no checkpoint" : string.Join(" ", damage.Distinct())
                    )
            );
    }

    public void Condemn() => throw OnlyRead();

    public IRecordInstallation BeginInstall() => throw OnlyRead();

    private static string[] WithGivenUp(string directory) => [directory, Path.Combine(directory, GivenUpRecords.Name)];

    /// <summary>
    /// Returns the checkpoints that may be opened, newest first. <paramref name="logBase"/> is the index at which the
    /// Raft log starts. A snapshot that was received at that index comes last, if the member stopped before it had
    /// switched to it.
    /// </summary>
    private static IEnumerable<(string Name, Func<CheckpointFile> Read)> Candidates(CheckpointFiles files, long logBase)
    {
        if (!Directory.Exists(files.Directory))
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

    private OpenedRecords? TryOpen(string directory, StateOrigin origin, Func<StoredState, IRecordRebuild> rebuild)
    {
        foreach ((string name, Func<CheckpointFile> read) in Candidates(new(directory), origin.LogBase))
        {
            try
            {
                CheckpointFile file = read();
                RequireUsable(name, file, origin, isOwn: WithGivenUp(path).Contains(directory));
                MachineState state = StateHeader.Decode(file.Stored.State.Span).State;
                RecordLoad load = new(
                    RecordGenerations.PathOf(directory, file.Generation),
                    file,
                    name,
                    () => rebuild(file.Stored),
                    IsJoined ? (rebuilding, found) => copies.AddMissing(state, rebuilding, found) : null
                );
                return new OpenedRecords(new StoredRecords(load, copies), file.Stored, PreviousIndex: 0);
            }
            catch (Exception e) when (e is LoomException or IOException)
            {
                damage.Add(e.Message);
            }
        }

        return null;
    }

    private static void RequireUsable(string name, CheckpointFile file, StateOrigin origin, bool isOwn)
    {
        // A state that was restored belongs to no cluster until the first checkpoint.
        bool isUsable = isOwn
            ? file.Member == origin.Member && (file.ClusterId == origin.ClusterId || file.ClusterId == 0)
            : file.ClusterId == origin.ClusterId && file.Index <= origin.LogLast;
        if (!isUsable)
        {
            throw new CheckpointDamagedException(name, 16, "it belongs to another member or cluster");
        }
    }

    private InvalidOperationException OnlyRead() => new($"{path} is only looked at: nothing may change it");
}
