using System.Runtime.InteropServices;
using Loom.Store.Mvcc;

namespace Loom.Store.Rules;

/// <summary>A key that a query may return.</summary>
/// <param name="Head">What is known of its version.</param>
/// <param name="Key">The key itself, where the response needs no more; else null.</param>
internal readonly record struct ChosenKey(KeyHead Head, byte[]? Key);

/// <summary>
/// Reads the pairs of a range a page at a time (<see cref="ResponsePage"/>), so that what is read and not returned is
/// never more than a page.
/// Keys without values come from the index, unless a lease or a number stands in the record alone.
/// </summary>
internal static class RangeReads
{
    /// <summary>A <see cref="ChosenKey"/>, without the key, and the number that sorts it.</summary>
    public const long ChosenBytes = 80;

    /// <summary>Adds the first pairs in the order of their keys, ascending or descending, up to the limit. It returns false if there may be more.</summary>
    public static bool InKeyOrder<TState>(RangeQuery query, TState state, List<KeyValue> pairs)
        where TState : IReadState
    {
        KeyRange rest = query.Range;
        bool isDescending = query.SortOrder == SortOrder.Descend;
        ResponsePage page = new(query.KeysOnly);
        while (true)
        {
            Walk walk = new(page, query.KeysOnly, query.Limit > 0 ? query.Limit - pairs.Count : long.MaxValue);
            state.Visit(rest, query.Revision.Number, ref walk, isDescending);
            page.MoveTo(state, pairs);
            if (walk.Last is not { } last || rest.IsSingle)
            {
                return true;
            }

            if (query.Limit > 0 && pairs.Count >= query.Limit)
            {
                return false;
            }

            // As an end, the key 00 would mean "no end". It is the smallest of all keys, so none is left before it.
            if (isDescending && last is [0])
            {
                return true;
            }

            rest = isDescending ? rest with { End = last } : rest with { Start = (byte[])[.. last, 0] };
        }
    }

    /// <summary>
    /// Runs reads of single keys (<see cref="RangeRule.IsGet"/>), and fetches their records together. From a cold disk, the
    /// records then come side by side, and not one after the other.
    /// </summary>
    public static OperationResult[] Together(IReadOnlyList<Operation> gets, IReadState state)
    {
        ResponsePage page = new(isKeysOnly: false);
        List<KeyValue> pairs = new(gets.Count);
        RecordKey?[] places = new RecordKey?[gets.Count];
        for (int i = 0; i < gets.Count; i++)
        {
            RangeQuery query = ((RangeOperation)gets[i]).Query;
            Finder finder = default;
            state.Visit(query.Range, query.Revision.Number, ref finder);
            places[i] = finder.Head?.At;
            if (finder.Head is { } head && !page.Add(head, null))
            {
                page.MoveTo(state, pairs);
            }
        }

        page.MoveTo(state, pairs);
        OperationResult[] results = new OperationResult[gets.Count];
        for (int i = 0, next = 0; i < gets.Count; i++)
        {
            ReadOnlySpan<byte> key = ((RangeOperation)gets[i]).Query.Range.Start.Span;
            KeyValue? pair = places[i] is { } at ? RecordReads.RequireKey(pairs[next++], at, key) : null;
            results[i] = RangeRule.ResultOfGet(pair, state.Revision);
        }

        return results;
    }

    /// <summary>
    /// The first keys of a range in key order, with the numbers that filters and sorts need; limit 0: all. Keys below the
    /// query's lowest revision are only counted, so a caller that asks for the news of a long range pays for those alone.
    /// </summary>
    public static (List<ChosenKey> Chosen, long Count) Choose<TState>(RangeQuery query, long limit, TState state)
        where TState : IReadState
    {
        state.Hold(query.Range, query.Revision.Number, limit, ChosenBytes);
        Chooser walk = new(new(32), query.KeysOnly, limit, query.MinModRevision.Number);
        state.Visit(query.Range, query.Revision.Number, ref walk);
        if (walk.LacksNumbers)
        {
            Learn(walk.Chosen, state);
        }

        return (walk.Chosen, walk.Count);
    }

    /// <summary>Adds the pairs of chosen keys, in their order.</summary>
    public static void Read<TState>(RangeQuery query, IEnumerable<ChosenKey> chosen, TState state, List<KeyValue> pairs)
        where TState : IReadState
    {
        ResponsePage page = new(query.KeysOnly);
        foreach (ChosenKey key in chosen)
        {
            if (!page.Add(key.Head, key.Key))
            {
                page.MoveTo(state, pairs);
            }
        }

        page.MoveTo(state, pairs);
    }

    /// <summary>
    /// Takes the values out of pairs. The key is a slice of its record, which would stay as long as the key.
    /// </summary>
    public static void StripIf(bool isKeysOnly, List<KeyValue> pairs)
    {
        for (int i = 0; isKeysOnly && i < pairs.Count; i++)
        {
            pairs[i] = Strip(pairs[i]);
        }
    }

    public static KeyValue Strip(KeyValue pair) => pair with { Key = pair.Key.ToArray(), Value = default };

    /// <summary>The numbers of versions of which the index knows the place alone, from their records.</summary>
    private static void Learn<TState>(List<ChosenKey> chosen, TState state)
        where TState : IReadState
    {
        const int Together = ResponsePage.MaxBytes / ResponsePage.UnknownBytes;
        List<RecordKey> places = new(Together);
        List<int> unknown = new(Together);
        List<KeyValue> pairs = new(Together);
        for (int i = 0; i <= chosen.Count; i++)
        {
            if (i < chosen.Count && !chosen[i].Head.IsKnown)
            {
                places.Add(chosen[i].Head.At);
                unknown.Add(i);
            }

            if (unknown.Count == Together || (i == chosen.Count && unknown.Count > 0))
            {
                pairs.Clear();
                state.Read(CollectionsMarshal.AsSpan(places), pairs);
                for (int k = 0; k < unknown.Count; k++)
                {
                    ChosenKey old = chosen[unknown[k]];
                    chosen[unknown[k]] = old with
                    {
                        Head = old.Head with { Create = pairs[k].CreateRevision.Number, Version = pairs[k].Version },
                    };
                }

                places.Clear();
                unknown.Clear();
            }
        }
    }

    /// <summary>Fills a page.</summary>
    private struct Walk(ResponsePage page, bool isKeysOnly, long limit) : IKeyVisitor
    {
        /// <summary>The key with which the page became full. It is null if the range has ended first.</summary>
        public byte[]? Last { get; private set; }

        public bool Visit(ReadOnlySpan<byte> key, in KeyHead head)
        {
            if (page.Add(head, ResponsePage.KeyIfAll(isKeysOnly, key, head)) && page.Count < limit)
            {
                return true;
            }

            Last = key.ToArray();
            return false;
        }
    }

    private struct Finder : IKeyVisitor
    {
        public KeyHead? Head { get; private set; }

        public bool Visit(ReadOnlySpan<byte> key, in KeyHead head)
        {
            Head = head;
            return false;
        }
    }

    private struct Chooser(List<ChosenKey> chosen, bool isKeysOnly, long limit, long lowestRevision) : IKeyVisitor
    {
        public readonly List<ChosenKey> Chosen => chosen;

        public long Count { get; private set; }

        public bool LacksNumbers { get; private set; }

        public bool Visit(ReadOnlySpan<byte> key, in KeyHead head)
        {
            Count++;
            if (head.At.Main < lowestRevision)
            {
                return true;
            }

            LacksNumbers |= !head.IsKnown;
            chosen.Add(new ChosenKey(head, ResponsePage.KeyIfAll(isKeysOnly, key, head)));
            return limit <= 0 || chosen.Count < limit;
        }
    }
}
