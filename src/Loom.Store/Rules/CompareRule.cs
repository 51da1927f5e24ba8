using System.Runtime.InteropServices;
using Loom.Core.Model;
using Loom.Store.Mvcc;

namespace Loom.Store.Rules;

/// <summary>Evaluates the conditions of a transaction.</summary>
/// <remarks>
/// <para>A condition on a range must hold for all its keys, and the first key that fails ends the check. If there is no
/// key, zeros are compared, so "create revision = 0" means that the key is absent. Values are the exception: an absent
/// key fails every comparison of its value, even NotEqual.</para>
/// <para>Versions and revisions come from the index, and during apply a key's lease comes from the table of leases, so
/// these need no record. Values are in the records, which are read in pages.</para>
/// </remarks>
internal static class CompareRule
{
    public static bool Holds(Compare compare, IReadState state)
    {
        if (compare.Source != RangeSource.Keys)
        {
            return compare.Source == RangeSource.Matches
                ? MatchRule.Holds(compare, state)
                : IndexReads.Holds(compare, state);
        }

        if (compare.Target == CompareTarget.Count)
        {
            return Relates(compare.Operator, state.Count(compare.Range, 0).CompareTo(compare.Number));
        }

        // This is how a transaction protects a range that it has read. The zero of an empty range passes too.
        if (
            compare is { Target: CompareTarget.Mod, Operator: CompareOperator.Less, Number: > 0, Range.IsSingle: false }
        )
        {
            return !state.HasKeyNewerThan(compare.Range, compare.Number - 1);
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
                return compare.Target != CompareTarget.Value && Relates(compare.Operator, 0L.CompareTo(compare.Number));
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

    private static int Order(Compare compare, KeyValue pair) =>
        compare.Target switch
        {
            CompareTarget.Version => pair.Version.CompareTo(compare.Number),
            CompareTarget.Create => pair.CreateRevision.Number.CompareTo(compare.Number),
            CompareTarget.Mod => pair.ModRevision.Number.CompareTo(compare.Number),
            CompareTarget.Value => pair.Value.Span.SequenceCompareTo(compare.Value.Span),
            CompareTarget.Lease => pair.Lease.Number.CompareTo(compare.Number),
            _ => throw new ArgumentOutOfRangeException(nameof(compare)),
        };

    private static bool Relates(CompareOperator result, int order) =>
        result switch
        {
            CompareOperator.Equal => order == 0,
            CompareOperator.Greater => order > 0,
            CompareOperator.Less => order < 0,
            CompareOperator.NotEqual => order != 0,
            _ => throw new ArgumentOutOfRangeException(nameof(result)),
        };

    /// <summary>
    /// A key visitor that tests a transaction's condition on each key of a range, by what the index knows. Where that
    /// is not enough, it collects the records to read, until it has a page of them.
    /// </summary>
    private struct Page(Compare compare, IReadState state) : IKeyVisitor
    {
        private const int MaxKeys = 256;
        private const int MaxBytes = 1 << 20;

        private long bytes;

        public bool HasKeys { get; private set; }

        public bool Fails { get; private set; }

        public List<RecordKey>? Unread { get; private set; }

        /// <summary>
        /// The key at which the test of a condition continues after this page of keys, or null if this is the last
        /// page.
        /// </summary>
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

            // Appending a zero byte gives the smallest key after this one.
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
                _ => (false, 0),
            };
            return isKnown;
        }
    }
}
