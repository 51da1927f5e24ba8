using Loom.Store.Mvcc;

namespace Loom.Store.Rules;

/// <summary>
/// Merges the index's walk with the staged changes of the range, both in the same order; a staged change hides the
/// stored version.
/// </summary>
internal struct StagedMerge<TVisitor>(List<Change> staged, bool isDescending, TVisitor visitor) : IKeyVisitor
    where TVisitor : struct, IKeyVisitor
{
    private int next;
    private bool ended;

    // This must be a field, because the visitor may be a mutable struct.
    public TVisitor Visitor = visitor;

    public bool Visit(ReadOnlySpan<byte> key, in KeyHead head)
    {
        while (next < staged.Count)
        {
            int order = staged[next].Key.Span.SequenceCompareTo(key);
            if (isDescending ? order < 0 : order > 0)
            {
                break;
            }

            if (!TakeStaged())
            {
                return false;
            }

            if (order == 0)
            {
                return true;
            }
        }

        ended = !Visitor.Visit(key, head);
        return !ended;
    }

    public void Finish()
    {
        while (!ended && next < staged.Count)
        {
            _ = TakeStaged();
        }
    }

    private bool TakeStaged()
    {
        Change change = staged[next++];
        ended = !change.IsTombstone && !Visitor.Visit(change.Key.Span, change.ToHead());
        return !ended;
    }
}
