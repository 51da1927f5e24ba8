using Loom.Raft;
using Loom.Raft.Platform;
using Loom.Store.Mvcc;

namespace Loom.Store.Storage;

/// <summary>A generation of records beside the one in force, for a state that is installed (S3).</summary>
/// <param name="directory">Where it is, and where it comes into force.</param>
/// <param name="generation">Its number.</param>
/// <param name="records">Its store, empty.</param>
/// <param name="target">Where the store's checkpoints go.</param>
internal sealed class RecordInstallation(
    RecordDirectory directory,
    long generation,
    FasterRecordStore records,
    CheckpointTarget target
) : IRecordInstallation
{
    private bool adopted;

    public IRecordStore Records => records;

    public void Complete(StoredState state)
    {
        Exception? failure = null;
        using ManualResetEventSlim done = new();
        records.BeginCheckpoint(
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
    }

    public void Adopt()
    {
        directory.Replace(generation, records, target);
        adopted = true;
    }

    public void DeleteReplaced() => directory.DeleteReplaced();

    public void Dispose()
    {
        if (adopted)
        {
            return;
        }

        records.Dispose();
        if (target.Index == 0)
        {
            directory.Generations.Delete(one => one == generation);
        }
    }
}
