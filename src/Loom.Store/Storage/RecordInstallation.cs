using Loom.Raft;
using Loom.Raft.Platform;
using Loom.Store.Mvcc;

namespace Loom.Store.Storage;

/// <summary>
/// A new generation of records into which a snapshot is installed, while the current generation stays in use (rule S3).
/// </summary>
/// <param name="directory">The records directory, which will switch to the new generation.</param>
/// <param name="generation">The number of the new generation.</param>
/// <param name="empty">The empty store of the new generation.</param>
/// <param name="target">Writes the checkpoints of that store.</param>
/// <param name="isLoadedLater">True if the store is closed once it is complete, to free its memory (rule S13).</param>
internal sealed class RecordInstallation(
    RecordDirectory directory,
    long generation,
    FasterRecordStore empty,
    CheckpointTarget target,
    bool isLoadedLater
) : IRecordInstallation
{
    private FasterRecordStore? records = empty;
    private bool adopted;

    public IRecordStore Records => records ?? throw new InvalidOperationException("the installed records are closed");

    public void Complete(StoredState state)
    {
        Exception? failure = null;
        using ManualResetEventSlim done = new();
        Records.BeginCheckpoint(
            () => state,
            error =>
            {
                failure = error;
                done.Set();
            }
        );
        done.Wait();
        if (failure is not null)
        {
            throw new RaftException(
                RaftErrorCode.Failed,
                $"The state that was collected could not be written: {failure.Message}",
                WriteOutcome.NotApplied,
                failure
            );
        }

        Posix.FlushDirectory(directory.Files.Directory);
        if (isLoadedLater)
        {
            records = Records.Close() ? null : throw new IOException("a thread of the record store hangs in the disk");
        }
    }

    public void Adopt()
    {
        directory.Replace(generation, records, target);
        adopted = true;
    }

    public IRecordStore Load(Func<IRecordRebuild> rebuild) => directory.Load(target.Index, rebuild);

    public void DeleteReplaced() => directory.DeleteReplaced();

    public void Dispose()
    {
        if (adopted)
        {
            return;
        }

        records?.Dispose();
        if (target.Index == 0)
        {
            directory.Generations.Delete(one => one == generation);
        }
    }
}
