using Loom.Raft.Replica;

namespace Loom.Raft.Log;

/// <summary>Applies the log of a member that is not running.</summary>
internal static class StoredReplay
{
    /// <summary>The bytes of the entries that are read at a time.</summary>
    public const long BatchBytes = 4L << 20;

    /// <summary>Applies the entries after the applier's state, up to <paramref name="index"/>.</summary>
    /// <returns>False if the replay has ended early, before an entry that needs a lost value (rule S9).</returns>
    public static bool TryApplyTo(this Applier applier, IStoredLog log, long index, CancellationToken cancellationToken)
    {
        while (applier.AppliedIndex < index)
        {
            cancellationToken.ThrowIfCancellationRequested();
            ApplyWork work = new(log.Read(applier.AppliedIndex + 1, index, BatchBytes), []);
            while (!applier.TryReserve(work, out _) && applier.LacksData)
            {
                if (work.Entries.Count == 1)
                {
                    return false;
                }
                (work, _) = work.SplitAt((work.Entries.Count + 1) / 2);
            }
            _ = applier.ApplyBatch(work);
        }

        return true;
    }
}
