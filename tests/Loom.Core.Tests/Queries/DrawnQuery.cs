using System.Globalization;
using System.Linq.Expressions;
using System.Text;

namespace Loom.Core.Tests.Queries;

/// <summary>A random query, built twice with the same calls: on Loom, and with LINQ to objects on the same records.</summary>
internal sealed class DrawnQuery
{
    private readonly Draws draw;
    private readonly List<string> calls = [];

    /// <param name="draw">The source of all choices.</param>
    /// <param name="query">The query of all records.</param>
    /// <param name="records">Those records, in the order of their keys.</param>
    /// <param name="maySlice">Whether the query may end with Skip and Take.</param>
    public DrawnQuery(
        Draws draw,
        LoomQuery<ItemKey, Item> query,
        IEnumerable<(ItemKey Key, Item Value)> records,
        bool maySlice
    )
    {
        this.draw = draw;
        Loom = query;
        Linq = records;
        Action[] steps =
        [
            .. draw.Some<Action>(() => Where, max: 2),
            .. draw.Some<Action>(() => draw.Chance(4) ? Reverse : Sort, max: 2),
        ];
        draw.Shuffle(steps);
        Array.ForEach(steps, step => step());
        draw.Some<Action>(() => draw.Chance(2) ? Skip : Take, maySlice ? 3 : 0).ForEach(step => step());
    }

    /// <summary>The order that docs/reference/queries.md promises, written without Loom's tables.</summary>
    public static Comparer<string?> TextOrder { get; } = Comparer<string?>.Create(CompareText);

    public LoomQuery<ItemKey, Item> Loom { get; private set; }

    public IEnumerable<(ItemKey Key, Item Value)> Linq { get; private set; }

    public IEnumerable<Item> Values => Linq.Select(one => one.Value);

    public override string ToString() => string.Join('.', calls);

    private static int CompareText(string? left, string? right)
    {
        if (left is null || right is null)
        {
            return (left is not null).CompareTo(right is not null);
        }

        int byFold = CompareBytes(Fold(left), Fold(right));
        int byPlainness = (left != Fold(left)).CompareTo(right != Fold(right));
        return byFold != 0 ? byFold
            : byPlainness != 0 ? byPlainness
            : CompareBytes(left, right);

        static string Fold(string text) => text.ToLowerInvariant().Replace('á', 'a');

        static int CompareBytes(string one, string other) =>
            Encoding.UTF8.GetBytes(one).AsSpan().SequenceCompareTo(Encoding.UTF8.GetBytes(other));
    }

    private void Where()
    {
        Expression<Func<ItemKey, Item, bool>> condition = draw.Condition();
        Func<ItemKey, Item, bool> holds = condition.Compile(preferInterpretation: true);
        calls.Add($"Where({condition})");
        Loom = Loom.Where(condition);
        Linq = [.. Linq.Where(one => holds(one.Key, one.Value))];
    }

    private void Reverse()
    {
        calls.Add("Reverse()");
        Loom = Loom.Reverse();
        Linq = Linq.Reverse();
    }

    private void Skip()
    {
        int count = draw.OneOf(0, 1, 2, 5, 9, -1);
        calls.Add(string.Create(CultureInfo.InvariantCulture, $"Skip({count})"));
        Loom = Loom.Skip(count);
        Linq = Linq.Skip(count);
    }

    private void Take()
    {
        int count = draw.OneOf(1, 2, 3, 7, 7, 100, 0);
        calls.Add(string.Create(CultureInfo.InvariantCulture, $"Take({count})"));
        Loom = Loom.Take(count);
        Linq = Linq.Take(count);
    }

    private void Sort()
    {
        int keys = draw.OneOf(1, 1, 1, 2, 2, 3);
        for (int i = 0; i < keys; i++)
        {
            bool isFirst = i == 0;
            Action[] choices =
            [
                () => By((_, o) => o.At, isFirst),
                () => By((_, o) => o.At, isFirst),
                () => By((_, o) => o.At, isFirst),
                () => By((_, o) => o.Tenant, isFirst),
                () => By((_, o) => o.Name, isFirst),
                () => By((_, o) => o.Count, isFirst),
                () => By((_, o) => o.Score, isFirst),
                () => By((_, o) => o.Price, isFirst),
                () => By((_, o) => o.Weight, isFirst),
                () => By((_, o) => o.Status, isFirst),
                () => By((_, o) => o.Due, isFirst),
                () => By((_, o) => o.Owner, isFirst),
                () => By((_, o) => o.IsActive, isFirst),
                () => By((_, o) => o.Took, isFirst),
                () => By((_, o) => o.Price * o.Count, isFirst),
                () => By((_, o) => o.Rank, isFirst),
                () => By((_, o) => o.Tags.Count, isFirst),
                () => By((k, _) => k.Number, isFirst),
                () => By((k, _) => k.Number, isFirst),
                () => By((k, _) => k.Shop, isFirst),
                () => By((_, _) => 1, isFirst),
            ];
            draw.OneOf(choices)();
        }
    }

    private void By<T>(Expression<Func<ItemKey, Item, T>> key, bool isFirst)
    {
        bool descends = draw.Chance(2);
        calls.Add($"{(isFirst ? "OrderBy" : "ThenBy")}{(descends ? "Descending" : "")}({key})");
        Loom = (isFirst, descends) switch
        {
            (true, false) => Loom.OrderBy(key),
            (true, true) => Loom.OrderByDescending(key),
            (false, false) => Loom.ThenBy(key),
            (false, true) => Loom.ThenByDescending(key),
        };

        Func<ItemKey, Item, T> select = key.Compile(preferInterpretation: true);
        IOrderedEnumerable<(ItemKey Key, Item Value)> before = isFirst
            ? Linq.OrderBy(_ => 0)
            : (IOrderedEnumerable<(ItemKey, Item)>)Linq;
        Linq = before.CreateOrderedEnumerable(one => select(one.Key, one.Value), TextOrder as IComparer<T>, descends);
    }
}
