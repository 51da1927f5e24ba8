using Loom.Raft;
using Loom.Store.Commands;

namespace Loom.Store.Rules;

/// <summary>
/// Compact: history below the revision may go. The current revision may be compacted and stays readable; one that is
/// compacted already is refused (Kubernetes relies on it). A store never compacted stands at -1, so a first compaction
/// of 0 is allowed. It adds no revision. An erase is not refused for an old revision: it then erases what is compacted already.
/// </summary>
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
