using System.Runtime.InteropServices;
using Loom.Store.Mvcc;

namespace Loom.Store.Rules;

/// <summary>
/// Conditions of a transaction. Over a range all keys must hold; the first that does not ends the check. Where there is
/// no key, one pair of zeros is compared, so that "create = 0" means absent;
/// except for values: an absent key fails every value compare, NotEqual too. An unknown way to compare holds.
/// </summary>
/// <remarks>
/// Versions and revisions are the index's, and in apply the table of leases knows each key's: no record is read for
/// them. Values stand in the records, which are read in pages.
/// </remarks>
internal static class CompareRule
{
    public static bool Holds(Compare compare, IReadState state)
    {
        if (compare.Target == Compare.CountTarget)
        {
            return Relates(compare.Operator, state.Count(compare.Range, 0).CompareTo(compare.Number));
        }

        KeyRange rest = compare.Range;
        for (bool isFirst = true; ; isFirst = false)
        {
            Page page = new(compare, state);
            state.Visit(rest, 0, ref page);
            if (page.Fails)
            {
                return false;
            }

            if (isFirst && !page.HasKeys)
            {
                return compare.Target != CompareTarget.Value
                    && Relates(compare.Operator, 0L.CompareTo(IsNumeric(compare.Target) ? compare.Number : 0));
            }

            if (page.Unread is { } unread && !HoldsFor(compare, state, unread))
            {
                return false;
            }

            if (page.Next is not { } next || rest.IsSingle)
            {
                return true;
            }

            rest = rest with { Start = next };
        }
    }

    private static bool HoldsFor(Compare compare, IReadState state, List<RecordKey> records)
    {
        List<KeyValue> pairs = [];
        state.Read(CollectionsMarshal.AsSpan(records), pairs);
        return pairs.TrueForAll(pair => Relates(compare.Operator, Order(compare, pair)));
    }

    private static bool IsNumeric(CompareTarget target) =>
        target is CompareTarget.Version or CompareTarget.Create or CompareTarget.Mod or CompareTarget.Lease;

    private static int Order(Compare compare, KeyValue pair) =>
        compare.Target switch
        {
            CompareTarget.Version => pair.Version.CompareTo(compare.Number),
            CompareTarget.Create => pair.CreateRevision.Number.CompareTo(compare.Number),
            CompareTarget.Mod => pair.ModRevision.Number.CompareTo(compare.Number),
            CompareTarget.Value => pair.Value.Span.SequenceCompareTo(compare.Value.Span),
            CompareTarget.Lease => pair.Lease.Number.CompareTo(compare.Number),
            _ => 0, // an unknown target compares as equal, as in etcd
        };

    private static bool Relates(CompareOperator result, int order) =>
        result switch
        {
            CompareOperator.Equal => order == 0,
            CompareOperator.Greater => order > 0,
            CompareOperator.Less => order < 0,
            CompareOperator.NotEqual => order != 0,
            _ => true,
        };

    /// <summary>Compares what the index knows, and takes the places of the rest until a page is full.</summary>
    private struct Page(Compare compare, IReadState state) : IKeyVisitor
    {
        private const int MaxKeys = 256;
        private const int MaxBytes = 1 << 20;

        private long bytes;

        public bool HasKeys { get; private set; }

        public bool Fails { get; private set; }

        public List<RecordKey>? Unread { get; private set; }

        /// <summary>Where the next page begins; null: this is the last one.</summary>
        public byte[]? Next { get; private set; }

        public bool Visit(ReadOnlySpan<byte> key, in KeyHead head)
        {
            HasKeys = true;
            if (TryOrder(key, head, out int order))
            {
                Fails = !Relates(compare.Operator, order);
                return !Fails;
            }

            (Unread ??= []).Add(head.At);
            bytes += head.Mark.Bytes;
            if (Unread.Count < MaxKeys && bytes < MaxBytes)
            {
                return true;
            }

            // The smallest key behind this one.
            Next = [.. key, 0];
            return false;
        }

        private readonly bool TryOrder(ReadOnlySpan<byte> key, in KeyHead head, out int order)
        {
            if (compare.Target == CompareTarget.Lease)
            {
                bool isThere = state.TryGetLease(key, head, out long lease);
                order = lease.CompareTo(compare.Number);
                return isThere;
            }

            (bool isKnown, order) = compare.Target switch
            {
                CompareTarget.Version => (head.IsKnown, head.Version.CompareTo(compare.Number)),
                CompareTarget.Create => (head.IsKnown, head.Create.CompareTo(compare.Number)),
                CompareTarget.Mod => (true, head.At.Main.CompareTo(compare.Number)),
                CompareTarget.Value => (false, 0),
                _ => (true, 0),
            };
            return isKnown;
        }
    }
}
