using Loom.Store.Mvcc;

namespace Loom.Store.Storage;

/// <summary>
/// Writes the checkpoint files of one generation of records, and deletes what is no longer needed. The newest two
/// checkpoints stay usable: it keeps their files, and the record files that the older one needs (decision 0010). Only
/// one thread may use it at a time.
/// </summary>
/// <param name="files">The checkpoint files of the records directory.</param>
/// <param name="clusterId">The cluster that each checkpoint names as its owner.</param>
/// <param name="member">The member that each checkpoint names as its owner.</param>
/// <param name="generation">The number of the generation of record files.</param>
/// <param name="isInstallation">True if the records are those of a snapshot that is being installed. Until
/// <see cref="Adopted"/> is called, a checkpoint is then written as <c>installed-INDEX</c>.</param>
internal sealed class CheckpointTarget(
    CheckpointFiles files,
    ulong clusterId,
    MemberId member,
    long generation,
    bool isInstallation = false
)
{
    private KeptCheckpoint? newest;
    private KeptCheckpoint? previous;
    private bool inForce = !isInstallation;

    /// <summary>The log index of the newest checkpoint, or 0 if there is none.</summary>
    public long Index => newest?.Name.Index ?? 0;

    /// <summary>
    /// Whether the file of the newest checkpoint is missing. Any thread may ask, because a wrong true costs only one
    /// more checkpoint.
    /// </summary>
    public bool LacksNewest => inForce && newest is { } kept && !File.Exists(files.PathOf(kept.Name));

    /// <summary>
    /// Remembers which checkpoints exist when the member starts: the one that it has opened, and the previous one.
    /// </summary>
    public void Found(KeptCheckpoint opened, KeptCheckpoint? before)
    {
        newest = opened;
        previous = before;
    }

    /// <summary>Notes that the installed snapshot has become the member's state, and is its only checkpoint.</summary>
    public void Adopted() => inForce = true;

    /// <summary>
    /// Writes a checkpoint file durably, and deletes the files that neither it nor the previous checkpoint needs. The
    /// caller must have flushed the record files.
    /// </summary>
    public CheckpointFile Write(StoredState state, byte[] log, RecordDevice device)
    {
        CheckpointFile file = new()
        {
            ClusterId = clusterId,
            Member = member,
            Generation = generation,
            Stored = state,
            PageBytes = device.PageBytes,
            SegmentBytes = device.SegmentBytes,
            Log = log,
        };
        KeptCheckpoint kept = new(new(file.Index), file);
        if (!inForce)
        {
            files.WriteInstalled(file);
            newest = kept;
            return file;
        }

        CheckpointName? steppedBack = files.Write(file);
        if (previous is { } superfluous && superfluous.Name != steppedBack)
        {
            files.Delete(superfluous.Name);
            files.Flush();
        }

        previous = newest is not null && steppedBack is { } name ? newest with { Name = name } : newest;
        newest = kept;
        if (previous is not null)
        {
            KeptCheckpoint oldest = previous;
            device.Files.DeleteBelow(LogExtent.Of(files.PathOf(oldest.Name), oldest.File).Begin);
        }

        return file;
    }
}

/// <summary>A checkpoint that exists on disk, with its name and the content of its file.</summary>
internal sealed record KeptCheckpoint(CheckpointName Name, CheckpointFile File);
