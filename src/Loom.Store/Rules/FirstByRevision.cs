using Loom.Store.Mvcc;

namespace Loom.Store.Rules;

/// <summary>
/// Runs a query for the newest or the oldest few keys of a range, such as a page of a list. It holds only as many keys
/// as the limit allows, and a search for the newest skips the parts of the range that have not changed lately.
/// </summary>
/// <remarks>
/// Apply does not use it for the state that it builds, because the skipped parts differ between replicas, and so would
/// the charge for a command (rule S12).
/// </remarks>
internal sealed class FirstByRevision(RangeQuery query, ReadView state) : IRecentKeyVisitor
{
    // The best keys so far, and one more than the limit to tell whether there are more. The worst of them is on top.
    private readonly PriorityQueue<KeyHead, Rank> best = new(
        Comparer<Rank>.Create(static (one, other) => one.CompareTo(other.Number, other.Key) * -1)
    );

    public long MinRevision { get; private set; } = query.MinModRevision.Number;

    private bool IsNewestFirst => query.SortOrder == SortOrder.Descend;

    /// <summary>
    /// Returns whether a query has a limit, and neither sorts nor filters by anything but the mod revision.
    /// </summary>
    public static bool CanRun(RangeQuery query) =>
        query
            is {
                SortTarget: SortTarget.Mod,
                SortOrder: SortOrder.Ascend or SortOrder.Descend,
                Limit: > 0,
                MinCreateRevision.Number: 0,
                MaxCreateRevision.Number: 0,
            };

    public RangeResult Run()
    {
        state.VisitRecent(query.Range, query.Revision.Number, this);
        bool hasMore = best.Count > query.Limit;
        if (hasMore)
        {
            best.Dequeue();
        }

        ChosenKey[] chosen = new ChosenKey[best.Count];
        while (best.TryDequeue(out KeyHead head, out Rank rank))
        {
            chosen[best.Count] = new(head, ResponsePage.KeyIfAll(query.KeysOnly, rank.Key, head));
        }

        List<KeyValue> pairs = [];
        RangeReads.Read(query, chosen, state, pairs);
        return new RangeResult
        {
            Revision = new Revision(state.Revision),
            KeyValues = pairs,
            HasMore = hasMore,
            TotalCount = query.SkipsCount ? pairs.Count : state.Count(query.Range, query.Revision.Number),
        };
    }

    public void Visit(ReadOnlySpan<byte> key, in KeyHead head)
    {
        if (query.MaxModRevision.Number != 0 && head.At.Main > query.MaxModRevision.Number)
        {
            return;
        }

        long number = IsNewestFirst ? -head.At.Main : head.At.Main;
        if (best.Count <= query.Limit)
        {
            state.Hold(RangeReads.ChosenBytes + key.Length);
            best.Enqueue(head, new(number, key.ToArray()));
        }
        else if (Worst.CompareTo(number, key) > 0)
        {
            best.DequeueEnqueue(head, new(number, key.ToArray()));
        }
        else
        {
            return;
        }

        state.Meter?.Charge(WorkMeter.KeyBytes);
        if (IsNewestFirst && best.Count > query.Limit)
        {
            MinRevision = -Worst.Number;
        }
    }

    private Rank Worst => best.TryPeek(out _, out Rank rank) ? rank : default;

    /// <summary>The place of a key in the response. Keys of one revision are in key order, as in any other sort.</summary>
    private readonly record struct Rank(long Number, byte[] Key)
    {
        public int CompareTo(long number, ReadOnlySpan<byte> key) =>
            Number == number ? Key.AsSpan().SequenceCompareTo(key) : Number.CompareTo(number);
    }
}
