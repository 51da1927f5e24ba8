using Loom.Raft;

namespace Loom.Store.Rules;

/// <summary>
/// Decides a delete. It stages one tombstone for each live key of the range, in key order. If the range has no key,
/// nothing changes, not even the revision.
/// </summary>
internal static class DeleteRule
{
    public static Decision Decide(DeleteOperation delete, StagedView state, bool wantsResult)
    {
        long deleted = Stage(delete, state, wantsResult, out DeleteResult? result);
        return new Decision(new Outcome(0, 0, state.Revision, deleted), result);
    }

    public static long Stage(DeleteOperation delete, StagedView state, bool wantsResult, out DeleteResult? result)
    {
        IReadOnlyList<KeyValue> previous = delete.IncludePrevious
            ? state.Responses.Previous(delete.Range, wantsResult)
            : [];
        int deleted = state.Delete(delete.Range);
        result = wantsResult
            ? new DeleteResult
            {
                Revision = new Revision(state.Revision),
                DeletedCount = deleted,
                Previous = previous,
            }
            : null;
        return deleted;
    }
}
