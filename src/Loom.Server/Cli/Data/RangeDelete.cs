using System.Diagnostics;
using Loom.Store.Records;

namespace Loom.Server.Cli.Data;

/// <summary>Deletes the range of <c>loom del</c>: in one write if the cluster allows that, and else in steps.</summary>
internal static class RangeDelete
{
    private static readonly TimeSpan ProgressInterval = TimeSpan.FromSeconds(1);

    /// <summary>Deletes the range. Returns the result of all writes together, and the revision of the first.</summary>
    public static async Task<(DeleteResult Result, long FirstRevision)> RunAsync(
        LoomClient store,
        DeleteOperation delete,
        CommandSession session
    )
    {
        try
        {
            DeleteResult atomic = await store.DeleteAsync(delete, session.CancellationToken);
            return (atomic, atomic.Revision.Number);
        }
        catch (LoomException refusal)
            when (refusal is { Code: LoomErrorCode.RequestTooExpensive, Outcome: WriteOutcome.NotApplied }
                && !delete.Range.IsSingle
            )
        {
            if (delete.IncludePrevious)
            {
                throw new LoomException(
                    refusal.Code,
                    "The range is too large to delete and return it in one write. Nothing was applied. Leave --prev-kv out."
                );
            }
        }

        session.Note(
            "note: the range is too large for one write, so it is deleted in steps. That is not atomic: readers see a part of it, and keys that are written meanwhile may stay. If the command stops, run it again."
        );
        Stopwatch sinceReport = Stopwatch.StartNew();
        SteppedDelete steps = new(Report);
        long deleted = await steps.DeleteKeysAsync(store, delete.Range, session.CancellationToken);
        return (new DeleteResult { Revision = steps.LastRevision, DeletedCount = deleted }, steps.FirstRevision.Number);

        void Report(long soFar)
        {
            if (sinceReport.Elapsed >= ProgressInterval)
            {
                session.Note($"deleted {soFar} keys so far");
                sinceReport.Restart();
            }
        }
    }
}
