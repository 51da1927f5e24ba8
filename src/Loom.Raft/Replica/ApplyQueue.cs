using System.Diagnostics;
using Loom.Raft.Proposals;

namespace Loom.Raft.Replica;

/// <summary>
/// Hands entries to the applier once they are committed and also flushed here, and tracks how far it has got.
/// </summary>
/// <remarks>
/// The batches are bounded in size, and only a few are out at a time. The invariant is: applied ≤ handed over ≤
/// min(committed, flushed here). So the state is never ahead of what the log would have after a crash (rule L9).
/// </remarks>
internal sealed class ApplyQueue(
    ReplicaOptions options,
    IReplicaLog log,
    Proposer proposer,
    List<ApplyWork> works,
    OpenedState opened
)
{
    private int worksOut;

    /// <summary>The index of the last entry that was handed to the applier.</summary>
    public long HandedOver { get; private set; } = opened.Index;

    /// <summary>The index of the last entry that the applier has finished.</summary>
    public long Applied { get; private set; } = opened.Index;

    /// <summary>The cluster time in the last applied entry, in ns (rule T5).</summary>
    public long ClusterTime { get; private set; } = opened.ClusterTime;

    /// <summary>The rolling hash of all entries up to <see cref="Applied"/> (rule S5).</summary>
    public UInt128 ApplyHash { get; private set; } = opened.ApplyHash;

    /// <summary>
    /// Hands the applier the entries that may be applied now. If the next entry has left the log, it hands out nothing,
    /// because a snapshot must come first.
    /// </summary>
    public void Advance(long commit)
    {
        if (HandedOver < log.BaseIndex)
        {
            return;
        }

        long limit = Math.Min(commit, log.DurableIndex);
        while (HandedOver < limit && worksOut < options.MaxApplyWorks)
        {
            IReadOnlyList<Entry> entries = log.Read(
                HandedOver + 1,
                Math.Min(limit, HandedOver + options.MaxApplyEntries),
                options.MaxApplyBytes
            );
            if (entries.Count == 0)
            {
                return;
            }

            List<LocalEntry>? local = null;
            for (int i = 0; i < entries.Count; i++)
            {
                if (proposer.OnCommitted(entries[i], out bool wantsResult))
                {
                    local ??= new List<LocalEntry>(entries.Count - i);
                    local.Add(new LocalEntry(i, wantsResult));
                }
            }

            HandedOver = entries[^1].Index;
            Debug.Assert(HandedOver <= limit, "handed over ≤ min(commit, durable here) (L9)");
            worksOut++;
            works.Add(new ApplyWork(entries, local is null ? [] : local));
        }
    }

    /// <summary>
    /// Continues after a snapshot that the applier has switched to. The batches that the applier had been given have
    /// been applied before that snapshot, or were replaced by it.
    /// </summary>
    public void Jump(in OpenedState installed)
    {
        Debug.Assert(
            installed.Index > HandedOver && installed.Index >= log.BaseIndex,
            "a state is installed above everything that was handed over"
        );
        worksOut = 0;
        HandedOver = installed.Index;
        Applied = installed.Index;
        ClusterTime = installed.ClusterTime;
        ApplyHash = installed.ApplyHash;
        log.AdvanceApplied(Applied);
    }

    /// <summary>
    /// Notes that the applier has finished the oldest batch of entries that it was given, or a part of that batch.
    /// </summary>
    public void Done(AppliedBatch batch)
    {
        if (batch.EndsWork)
        {
            worksOut--;
        }

        Debug.Assert(
            worksOut >= 0 && batch.LastIndex > Applied && batch.LastIndex <= HandedOver,
            "applied ≤ handed over (L9)"
        );
        Applied = batch.LastIndex;
        ClusterTime = batch.ClusterTime;
        ApplyHash = batch.ApplyHash;
        log.AdvanceApplied(Applied);
    }
}
