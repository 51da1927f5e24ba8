using Loom.Raft;
using Loom.Store.Commands;

namespace Loom.Store.Rules;

/// <summary>
/// Decides a compaction, which allows the history below a revision to be dropped. It adds no revision.
/// </summary>
/// <remarks>
/// The current revision may be compacted, and stays readable. A revision that is already compacted is refused, which
/// Kubernetes relies on. A store that was never compacted stands at -1, so a first compaction at 0 is allowed. An erase
/// is not refused for an old revision: it then erases what is already compacted.
/// </remarks>
internal static class CompactRule
{
    public static Decision Decide(CompactCommand command, StagedView state, bool wantsResult)
    {
        long revision = command.Revision;
        bool isCompacted = revision <= state.CompactRevision;
        if (isCompacted && !command.Erases)
        {
            return Decision.Refuse(LoomErrorCode.Compacted, state.Revision);
        }

        if (revision > state.Revision)
        {
            return Decision.Refuse(LoomErrorCode.FutureRevision, state.Revision);
        }

        state.Batch.CompactTo = isCompacted ? null : revision;
        state.Batch.Erases = command.Erases;
        return new Decision(new Outcome(0, 0, state.Revision, 0), wantsResult ? new Revision(state.Revision) : null);
    }
}
