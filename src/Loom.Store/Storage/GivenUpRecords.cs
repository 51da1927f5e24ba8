using Loom.Raft.Platform;

namespace Loom.Store.Storage;

/// <summary>
/// The directory <c>given-up</c>. What cannot be used here may be all that there is: the same trouble (a limit, a
/// driver, a version) may have made the others give theirs up in the same hour. So it is kept there, until a snapshot
/// has taken its place.
/// </summary>
internal sealed class GivenUpRecords(CheckpointFiles files, RecordGenerations generations)
{
    public const string Name = "given-up";

    private readonly string kept = Path.Combine(files.Directory, Name);

    /// <summary>Moves everything there. Durable on return.</summary>
    public void Take()
    {
        if (Directory.Exists(kept))
        {
            // Given up before, and nothing has come in its place: what stands here now is that nothing.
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

    /// <summary>It may have the only copy of a value that the snapshot has lost (S9). Null: nothing is kept.</summary>
    public RecordSalvage? Read() => Directory.Exists(kept) ? new([kept]) : null;

    /// <summary>There is a state in its place.</summary>
    public void Delete()
    {
        if (Directory.Exists(kept))
        {
            Directory.Delete(kept, recursive: true);
        }
    }
}
