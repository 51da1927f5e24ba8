using Loom.Raft.Platform;

namespace Loom.Store.Storage;

/// <summary>
/// Moves records that a member cannot use into the directory <c>given-up</c>, and keeps them there until a snapshot has
/// replaced them.
/// </summary>
/// <remarks>
/// They are not deleted at once, because they may be the last copy. The same cause, such as a limit, a driver or a
/// version, may have made the other members give up their records in the same hour.
/// </remarks>
internal sealed class GivenUpRecords(CheckpointFiles files, RecordGenerations generations)
{
    public const string Name = "given-up";

    private readonly string kept = Path.Combine(files.Directory, Name);

    /// <summary>
    /// Moves all record files and checkpoints into <c>given-up</c>, and returns when that is durable.
    /// </summary>
    public void Take()
    {
        if (Directory.Exists(kept))
        {
            // An earlier start has given up the real state, and no snapshot has come since. So the present files hold
            // nothing worth keeping.
            return;
        }

        string moving = kept + ".tmp";
        Posix.CreatePrivateDirectory(moving);
        if (files.IsCondemned)
        {
            new CheckpointFiles(moving).Condemn();
        }

        foreach (
            string from in (string[])
                [
                    .. generations.All().Select(generations.PathOf),
                    .. files.List().Select(files.PathOf),
                    .. files.ListInstalled().Select(files.PathOfInstalled),
                ]
        )
        {
            Directory.Move(from, Path.Combine(moving, Path.GetFileName(from)));
        }

        Posix.FlushDirectory(moving);
        Directory.Move(moving, kept);
        files.Flush();
    }

    /// <summary>
    /// Returns a reader for the unusable record files that this member has put aside, or null if there are none. They
    /// may have the only copy of a value that is lost in the snapshot which replaces them (rule S9).
    /// </summary>
    public RecordSalvage? Read() => Directory.Exists(kept) ? new([kept]) : null;

    /// <summary>
    /// Deletes the unusable record files that this member has put aside. Call it once the member has a usable state
    /// again.
    /// </summary>
    public void Delete()
    {
        if (Directory.Exists(kept))
        {
            Directory.Delete(kept, recursive: true);
        }
    }
}
