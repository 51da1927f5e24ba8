using Loom.Store.Mvcc;
using Loom.Store.State;

namespace Loom.Store.Maintenance;

/// <summary>
/// Chooses the revision at which an erase compacts, so that nothing remains which its caller believes to be gone
/// (rule S11).
/// </summary>
internal static class EraseTarget
{
    /// <summary>The key that stores the date of the last erase.</summary>
    public const string DateKey = "loom/erased";

    /// <summary>
    /// Returns the revision at which to compact, so that erasing the compacted data leaves none of the deleted values
    /// in the files. It may read from the disk.
    /// </summary>
    /// <param name="state">The state of this replica.</param>
    /// <param name="asked">The revision that the caller has named, or 0 for the current one.</param>
    /// <param name="mark">The revision of the erase's own write, which deletes nothing.</param>
    public static long Of(StateGeneration state, long asked, long mark)
    {
        // A compaction keeps the tombstones of its own revision, with the names of their keys.
        long revision = asked > 0 ? Math.Max(asked, state.ClusterCompactRevision) : mark;
        if (revision < mark && revision < state.CompactRevision && state.CompactRevision > state.ClusterCompactRevision)
        {
            throw new LoomException(
                LoomErrorCode.Compacted,
                $"This observer has dropped revision {revision} to save memory. Nothing was erased. Erase through a member."
            );
        }

        while (revision < mark && Deletes(state.Records, revision))
        {
            revision++;
        }

        return revision;
    }

    private static bool Deletes(IRecordReads records, long revision)
    {
        for (
            RecordKey at = new(revision, 0);
            records.TryRead(at, out ReadOnlyMemory<byte> record);
            at = new(revision, at.Sub + 1)
        )
        {
            if (RecordCodec.ReadHeader(at, record.Span).IsTombstone)
            {
                return true;
            }
        }

        return false;
    }
}
