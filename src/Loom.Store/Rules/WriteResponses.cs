using Loom.Store.Model;
using Loom.Store.Mvcc;

namespace Loom.Store.Rules;

/// <summary>Reads the ranges and the previous values that a write returns to its caller.</summary>
/// <remarks>
/// <para>Only the replica at which the caller waits reads those records, but all replicas must refuse the same commands
/// (rule S12). So each replica first runs the query on the key index alone, which knows the sizes of the newest
/// records, and charges that to the command. The real read then has a meter of its own, which decides no outcome.</para>
/// <para>The index does not know the sizes at an old revision. The past does not change, so the proposer has measured
/// such a query (<see cref="ReadsBeforeApply"/>).</para>
/// </remarks>
internal sealed class WriteResponses(StagedView state)
{
    /// <summary>Counts what this replica reads for the response of the current command.</summary>
    public WorkMeter Meter { get; } = new();

    /// <summary>Charges a query to the command, and returns its result if that is wanted, or else null.</summary>
    public RangeResult? Range(RangeQuery query, bool wantsResult)
    {
        if (query.Revision.Number > 0)
        {
            return wantsResult ? ReadHistory(query) : null;
        }

        _ = RangeRule.Run(query, new WithoutRecords(state));
        if (!wantsResult)
        {
            return null;
        }

        state.Meter = Meter;
        try
        {
            return RangeRule.Run(query, state);
        }
        finally
        {
            state.Meter = state.Batch.Meter;
        }
    }

    /// <summary>
    /// Charges the pairs of a range to the command that is about to replace them. Returns them if they are wanted, or
    /// else none.
    /// </summary>
    public IReadOnlyList<KeyValue> Previous(KeyRange range, bool wantsResult) =>
        Range(new RangeQuery(range), wantsResult)?.KeyValues ?? [];

    private RangeResult ReadHistory(RangeQuery query) =>
        query.Revision.Number < state.DroppedRevision
            ? throw NodeErrors.ResponseDropped()
            : RangeRule.Run(query, state.History().Within(Meter)) with
            {
                Revision = new Revision(state.Revision),
            };

    /// <summary>The staged state, in which each record reads as an empty pair.</summary>
    private readonly struct WithoutRecords(StagedView view) : IReadState
    {
        private static readonly KeyValue Empty = default(Change).ToPair();

        public long Revision => view.Revision;

        public long CompactRevision => view.CompactRevision;

        public WorkMeter Meter => view.Meter;

        public Catalog Catalog => view.Catalog;

        public KeyValue? Find(ReadOnlyMemory<byte> key, long revision)
        {
            if (view.TryGetHead(key, out KeyHead head))
            {
                view.Hold(ResponseBound.PairBytes + head.Mark.Bytes);
            }

            return null;
        }

        public void Read(ReadOnlySpan<RecordKey> places, List<KeyValue> pairs) =>
            pairs.AddRange(Enumerable.Repeat(Empty, places.Length));

        public bool TryGetHead(ReadOnlyMemory<byte> key, out KeyHead head) => view.TryGetHead(key, out head);

        public void Visit<TVisitor>(KeyRange range, long revision, ref TVisitor visitor, bool isDescending = false)
            where TVisitor : struct, IKeyVisitor => view.Visit(range, revision, ref visitor, isDescending);

        public bool TryGetLease(ReadOnlySpan<byte> key, in KeyHead head, out long lease) =>
            view.TryGetLease(key, head, out lease);

        public long Count(KeyRange range, long revision) => view.Count(range, revision);

        public bool HasKeyNewerThan(KeyRange range, long seen) => view.HasKeyNewerThan(range, seen);

        public bool TryFindNewer(KeyRange range, long seen, int limit, List<RecordKey> found) =>
            view.TryFindNewer(range, seen, limit, found);

        public void Hold(long bytes) => view.Hold(bytes);

        public void Hold(KeyRange range, long revision, long limit, long bytesOfEach) =>
            view.Hold(range, revision, limit, bytesOfEach);
    }
}
