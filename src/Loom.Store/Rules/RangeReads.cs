using System.Runtime.InteropServices;
using Loom.Store.Mvcc;

namespace Loom.Store.Rules;

/// <summary>A key that a query may return, before its record is read.</summary>
/// <param name="Head">What the index knows of the key's version.</param>
/// <param name="Key">The key's bytes if the response needs nothing from the record, and otherwise null.</param>
internal readonly record struct ChosenKey(KeyHead Head, byte[]? Key);

/// <summary>
/// Reads the key-value pairs of a range one <see cref="ResponsePage"/> at a time, so that it never holds more than a
/// page that it will not return. A query for keys only is served from the index, unless a key's lease or numbers are
/// only in its record.
/// </summary>
internal static class RangeReads
{
    /// <summary>The bytes that a <see cref="ChosenKey"/> and its sort number take, without the key itself.</summary>
    public const long ChosenBytes = 80;

    /// <summary>
    /// Adds the first pairs of a range in key order, ascending or descending, up to the query's limit. Returns false if
    /// there may be more.
    /// </summary>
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

            // As the end of a range, the key 00 would mean "no end". It is the smallest key, so none is left before it.
            if (isDescending && last is [0])
            {
                return true;
            }

            rest = isDescending ? rest with { End = last } : rest with { Start = (byte[])[.. last, 0] };
        }
    }

    /// <summary>
    /// Runs several reads of single keys (<see cref="RangeRule.IsGet"/>), and fetches their records together. A cold
    /// disk then reads them in parallel, and not one after the other.
    /// </summary>
    public static OperationResult[] Together(IReadOnlyList<Operation> gets, IReadState state)
    {
        ResponsePage page = new(isKeysOnly: false);
        List<KeyValue> pairs = new(gets.Count);
        RecordKey?[] places = new RecordKey?[gets.Count];
        for (int i = 0; i < gets.Count; i++)
        {
            RangeQuery query = ((RangeOperation)gets[i]).Query;
            KeyHead? found = FindHead(query.Range, query.Revision.Number, state);
            places[i] = found?.At;
            if (found is { } head && !page.Add(head, null))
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

    /// <summary>Returns what the index knows of one key at a revision, or null if the key does not exist then.</summary>
    public static KeyHead? FindHead(KeyRange key, long revision, IReadState state)
    {
        Finder finder = default;
        state.Visit(key, revision, ref finder);
        return finder.Head;
    }

    /// <summary>
    /// Collects the first keys of a range in key order, with the numbers that filters and sorts need. A limit of 0
    /// means all keys. Keys below the query's min mod revision are only counted, so a caller that asks for the recent
    /// changes of a large range pays only for those.
    /// </summary>
    public static (List<ChosenKey> Chosen, long Count) Choose<TState>(RangeQuery query, long limit, TState state)
        where TState : IReadState
    {
        state.Hold(query.Range, query.Revision.Number, limit, ChosenBytes);
        Chooser<TState> walk = new(new(32), query.KeysOnly, limit, query.MinModRevision.Number, state);
        state.Visit(query.Range, query.Revision.Number, ref walk);
        if (walk.LacksNumbers)
        {
            Learn(walk.Chosen, state);
        }

        return (walk.Chosen, walk.Count);
    }

    /// <summary>
    /// Reads the key-value pairs of the keys that a query has selected, and adds them to <paramref name="pairs"/> in
    /// the same order.
    /// </summary>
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
    /// Removes the values from pairs, if only keys are wanted. Each key is copied, because it is a slice of its record
    /// and would keep the value in memory.
    /// </summary>
    public static void StripIf(bool isKeysOnly, List<KeyValue> pairs)
    {
        for (int i = 0; isKeysOnly && i < pairs.Count; i++)
        {
            pairs[i] = Strip(pairs[i]);
        }
    }

    public static KeyValue Strip(KeyValue pair) => pair with { Key = pair.Key.ToArray(), Value = default };

    /// <summary>
    /// Reads the create revision and version from the records, for those keys of which the index does not know them.
    /// </summary>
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

    /// <summary>
    /// A key visitor that adds the keys of a range to a <see cref="ResponsePage"/>, until that is full or the query's
    /// limit is reached.
    /// </summary>
    private struct Walk(ResponsePage page, bool isKeysOnly, long limit) : IKeyVisitor
    {
        /// <summary>
        /// The key at which the walk stopped because its <see cref="ResponsePage"/> became full. It is null if the
        /// range has ended first.
        /// </summary>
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

    private struct Chooser<TState>(
        List<ChosenKey> chosen,
        bool isKeysOnly,
        long limit,
        long lowestRevision,
        TState state
    ) : IKeyVisitor
        where TState : IReadState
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
            byte[]? copy = ResponsePage.KeyIfAll(isKeysOnly, key, head);
            state.Hold(copy?.Length ?? 0);
            state.Meter?.Charge(WorkMeter.KeyBytes);
            chosen.Add(new ChosenKey(head, copy));
            return limit <= 0 || chosen.Count < limit;
        }
    }
}
