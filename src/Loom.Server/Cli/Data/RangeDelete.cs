using System.Diagnostics;
using Loom.Core.Model;
using Loom.Core.Records;
using Loom.Platform;

namespace Loom.Server.Cli.Data;

/// <summary>Deletes the range of <c>loom del</c>: in one write if the cluster allows that, and else in steps.</summary>
internal static class RangeDelete
{
    private static readonly TimeSpan ProgressInterval = TimeSpan.FromSeconds(1);

    /// <summary>Tells the operator that the maps of a deleted range keep their indexes and shapes, which still check new records.</summary>
    public static async Task NoteKeptCatalogAsync(CommandSession session, KeyRange deleted)
    {
        if (await TryReadFirstAsync(session, StoredIndex.Query(deleted)) is { } index)
        {
            string words = $"{ShellWord.Of(KeyText.Of(index.Key))} {ShellWord.Of(StoredIndex.Read(index).Id)}";
            session.Note(
                $"note: the indexes of an emptied map stay defined, and loom map list shows them. To remove the map for good, drop each, as in: loom map drop-index {words}"
            );
        }

        if (await TryReadFirstAsync(session, StoredShape.Query(deleted)) is { } shape)
        {
            session.Note(
                $"note: an emptied map keeps its shape, and refuses classes that do not fit it. If its records will not come back, drop that, as in: loom map drop-shape {ShellWord.Of(KeyText.Of(shape.Key))}"
            );
        }
    }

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

    private static async Task<KeyValue?> TryReadFirstAsync(CommandSession session, RangeQuery query)
    {
        try
        {
            RangeResult read = await session.Client.ReadAsync(store =>
                store.RangeAsync(query, ReadConsistency.Local, session.CancellationToken).AsTask()
            );
            return read.KeyValues is [var first, ..] ? first : null;
        }
        catch (CommandException)
        {
            // The delete is applied. It must not look failed because this user may not read, or the member has just gone.
            return null;
        }
    }
}
