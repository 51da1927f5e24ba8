global using ItemKey = (string Shop, long Number);
using System.Linq.Expressions;
using Condition = System.Linq.Expressions.Expression<System.Func<
    (string Shop, long Number),
    Loom.Core.Tests.Queries.Item,
    bool
>>;

namespace Loom.Core.Tests.Queries;

/// <summary>Draws conditions as a user would write them. None throws in C#, so LINQ to objects has an answer for each.</summary>
internal static class DrawnConditions
{
    public static Condition Condition(this Draws draw, int depth = 2) =>
        (depth == 0 ? 9 : draw.Next(10)) switch
        {
            0 => Join(Expression.OrElse, draw.Condition(depth - 1), draw.Condition(depth - 1)),
            1 or 2 => Join(Expression.AndAlso, draw.Condition(depth - 1), draw.Condition(depth - 1)),
            3 when draw.Condition(depth - 1) is var inner => inner.Update(Expression.Not(inner.Body), inner.Parameters),
            4 or 5 => draw.OneOf(Computed(draw)),
            6 => draw.OneOf(OfLists(draw)),
            _ => draw.OneOf(Indexable(draw)),
        };

    private static Condition[] Indexable(Draws draw)
    {
        string tenant = draw.Tenant();
        string text = draw.Text();
        string? maybe = draw.TextOrNull();
        string tag = draw.Tag();
        int n = draw.Number();
        int? score = draw.NumberOrNull();
        decimal money = draw.Money();
        double real = draw.Real();
        Status status = draw.Status();
        DateTime at = draw.Time();
        DateTimeOffset due = draw.Moment();
        Guid owner = draw.Guid();
        ItemKey key = draw.Key();
        List<string> tenants = draw.Some(draw.Tenant);
        List<string> tags = draw.Some(draw.Tag);
        List<Status> statuses = draw.Some(draw.Status);
        HashSet<int?> scores = [.. draw.Some(draw.NumberOrNull)];
        List<ItemKey> keys = draw.Some(draw.Key);
        List<string> shops = keys.ConvertAll(one => one.Shop);
        return
        [
            (_, o) => o.Tenant == tenant,
            (_, o) => o.Tenant == tenant,
            (_, o) => o.Tenant == tenant,
            (_, o) => tenants.Contains(o.Tenant),
            (_, o) => o.Tenant == tenant && o.At > at,
            (_, o) => o.Tenant == tenant && o.At <= at,
            (_, o) => tenants.Contains(o.Tenant) && at > o.At,
            (_, o) => o.Tenant == tenant && o.Status == status,
            (_, o) => o.Tenant == tenant && o.Due < due,
            (_, o) => o.Due >= due,
            (_, o) => o.Name == maybe,
            (_, o) => o.Name != null,
            (_, o) => string.Equals(o.Name, text, StringComparison.OrdinalIgnoreCase),
            (_, o) => o.Tenant.StartsWith(tenant, StringComparison.OrdinalIgnoreCase),
            (k, _) => k.Shop.ToLowerInvariant() == key.Shop,
            (_, o) => o.Name != null && o.Name.StartsWith(text, StringComparison.Ordinal),
            (_, o) => o.Name != null && o.Name.ToLowerInvariant() == text,
            (_, o) => o.Tenant.StartsWith(tenant, StringComparison.Ordinal),
            (_, o) => o.Count == n,
            (_, o) => o.Count > n,
            (_, o) => n >= o.Count,
            (_, o) => o.Count == 1 || o.Count == n,
            (_, o) => o.Score == score,
            (_, o) => o.Score < score,
            (_, o) => o.Score >= n,
            (_, o) => scores.Contains(o.Score),
            (_, o) => o.Score.HasValue,
            (_, o) => o.Rank == n,
            (_, o) => o.Price >= money,
            (_, o) => o.Price < money,
            (_, o) => o.Price * o.Count > money,
            (_, o) => o.Weight < real,
            (_, o) => o.Weight >= real,
            (_, o) => o.Weight == real,
            (_, o) => o.Status == status,
            (_, o) => o.Status != Status.Cancelled,
            (_, o) => statuses.Contains(o.Status),
            (_, o) => o.Status > status,
            (_, o) => o.Former == status,
            (_, o) => o.Former == null,
            (_, o) => o.IsActive,
            (_, o) => !o.IsActive,
            (_, o) => o.IsActive == false,
            (_, o) => o.Marks.HasFlag(Marks.Urgent),
            (_, o) => o.At.Date == at.Date,
            (_, o) => o.Owner == owner,
            (_, o) => o.Pet is Dog,
            (_, o) => o.Tags.Contains(tag),
            (_, o) => o.Tags.Contains(tag),
            (_, o) => o.Tags.Any(t => tags.Contains(t)),
            (_, o) => o.Tags.Contains(tag) && o.At >= at,
            (_, o) => o.Tags.Any(t => t.StartsWith("gre", StringComparison.Ordinal)),
            (_, o) => o.Tags.Contains(tag) && o.Tags.Contains("red"),
            (_, o) => o.Lines.Any(l => l.Count > n),
            (_, o) => o.Lines.Any(l => l.Sku == tag && l.Count > 0),
            (_, o) => o.Lines.Any(l => l.Sku == tag),
            (_, o) => o.Stock.ContainsKey(tag),
            (k, _) => k.Shop == key.Shop,
            (k, _) => k.Shop == key.Shop && k.Number > n,
            (k, _) => shops.Contains(k.Shop) && k.Number <= n,
            (k, _) => k.Number == n,
            (k, _) => k.Equals(key),
            (k, _) => keys.Contains(k),
            (k, _) => k.Shop.StartsWith(key.Shop, StringComparison.Ordinal),
        ];
    }

    private static Condition[] Computed(Draws draw)
    {
        string text = draw.Text();
        string? maybe = draw.TextOrNull();
        int n = draw.Number();
        int? score = draw.NumberOrNull();
        decimal money = draw.Money();
        Marks marks = draw.Marks();
        DateTime at = draw.Time();
        DateOnly day = draw.Day();
        TimeSpan took = draw.Duration();
        Guid owner = draw.Guid();
        bool flag = draw.Chance(2);
        string status = draw.OneOf("Paid", "paid", "5", "1");
        List<string> words = draw.Some(draw.Text, max: 2);
        return
        [
            (_, _) => flag,
            (_, o) => maybe == null || o.Tenant.Contains(maybe),
            (_, o) => flag ? o.Count > n : o.Rank < n,
            (_, o) => o.Score != score,
            (_, o) => !(o.Score < n),
            (_, o) => o.Score > o.Count,
            (_, o) => o.Score == o.Count,
            (_, o) => (o.Score ?? n) > 0,
            (_, o) => o.Score.GetValueOrDefault() == n,
            (_, o) => o.Score + 1 > n,
            (_, o) => -o.Count > n,
            (_, o) => o.Count / 2 == n,
            (_, o) => o.Count % 2 == -1,
            (_, o) => o.Count * int.MaxValue > n,
            (_, o) => (byte)o.Count > 100,
            (_, o) => (int)o.Price == n,
            (_, o) => o.Count != 0 && o.Price / o.Count > money,
            (_, o) => Math.Abs(o.Count - o.Rank) > n,
            (_, o) => o.Count > 0.5,
            (_, o) => o.Weight != o.Weight,
            (_, o) => (int)o.Weight > n,
            (_, o) => o.Weight * 2 <= o.Count,
            (_, o) => (o.Count > 1 ? o.Price : -o.Price) < money,
            (_, o) => (int)o.Status == n,
            (_, o) => o.Former == o.Status,
            (_, o) => o.Former < Status.Shipped,
            (_, o) => o.Marks.HasFlag(marks),
            (_, o) => (o.Marks & marks) != 0,
            (_, o) => o.Marks == marks,
            (_, o) => o.IsActive == flag,
            (_, o) => string.IsNullOrEmpty(o.Name),
            (_, o) => string.IsNullOrWhiteSpace(o.Name),
            (_, o) => o.Name == o.Tenant,
            (_, o) => o.Name != null && o.Name.Contains(text),
            (_, o) => o.Name != null && o.Name.Contains(text, StringComparison.OrdinalIgnoreCase),
            (_, o) => o.Name != null && o.Name.EndsWith(text, StringComparison.Ordinal),
            (_, o) => o.Name != null && o.Name.Trim().Length == n,
            (_, o) => string.Equals(o.Name, maybe, StringComparison.OrdinalIgnoreCase),
            (_, o) => (o.Tenant + o.Name).Length > 4,
            (_, o) => string.CompareOrdinal(o.Name, maybe) < 0,
            (_, o) => o.Tenant.Length > 1 && o.Tenant.Substring(1, 1) == "c",
            (_, o) => words.All(word => (o.Name ?? "").Contains(word)),
            (_, o) => words.Any(word => o.Name == word),
            (_, o) => o.At.Year == 2027,
            (_, o) => o.Name != null && o.Name.IndexOf(text, StringComparison.Ordinal) == n,
            (_, o) => o.Name != null && o.Name.Replace("a", text).Length > n,
            (_, o) => words.Count(word => o.Tenant.Contains(word)) == n,
            (_, o) => o.Status.ToString() == status,
            (_, o) => o.At.DayOfWeek == DayOfWeek.Friday,
            (_, o) => o.At.AddDays(o.Count) > at,
            (_, o) => o.At + o.Took < at,
            (_, o) => (at - o.At).TotalHours > 13,
            (_, o) => DateOnly.FromDateTime(o.At) == o.Day,
            (_, o) => o.Day.AddMonths(1) > day.AddDays(31),
            (_, o) => o.Due != null && o.Due.Value.Day == at.Day,
            (_, o) => o.Due.HasValue && o.Due.Value.UtcDateTime.Date == at.Date,
            (_, o) => o.Due > o.At,
            (_, o) => o.Took > took,
            (_, o) => o.Owner.CompareTo(owner) > 0,
            (_, o) => o.Address == null,
            (_, o) => o.Address != null && o.Address.Floor > n,
            (_, o) => o.Pet is Dog && ((Dog)o.Pet).Tricks > n,
            (_, o) => o.Pet as Cat != null,
            (_, o) => o.Pet != null && o.Pet.Name == text,
            (k, o) => k.Number > o.Count,
            (k, o) => k.Shop.Length == o.Count,
        ];
    }

    private static Condition[] OfLists(Draws draw)
    {
        string tag = draw.Tag();
        int n = draw.Number();
        decimal money = draw.Money();
        List<string> tags = draw.Some(draw.Tag);
        return
        [
            (_, o) => o.Tags.Any(),
            (_, o) => o.Tags.Count >= n,
            (_, o) => o.Tags.Any(t => t != tag),
            (_, o) => o.Tags.All(t => t == tag),
            (_, o) => tags.All(t => o.Tags.Contains(t)),
            (_, o) => tags.Any(t => o.Tags.Contains(t)),
            (_, o) => o.Tags.Intersect(tags).Any(),
            (_, o) => o.Tags.Where(t => t != "red").Contains(tag),
            (_, o) => o.Tags.Select(t => t.ToUpperInvariant()).Contains("RED"),
            (_, o) => o.Tags.Contains(tag, StringComparer.OrdinalIgnoreCase),
            (_, o) => o.Tags.FirstOrDefault() == tag,
            (_, o) => o.Tags.LastOrDefault(t => t != "") == tag,
            (_, o) => o.Tags.Count > 1 && o.Tags[1] == tag,
            (_, o) => o.Lines.Length == n,
            (_, o) => o.Lines.Count(l => l.Count > 0) == n,
            (_, o) => o.Lines.Where(l => l.Count > 0).All(l => l.Sku == tag),
            (_, o) => o.Lines.Select(l => l.Count).Any(count => count == n),
            (_, o) => o.Lines.Sum(l => l.Price * l.Count) > money,
            (_, o) => o.Lines.Max(l => (int?)l.Count) == n,
            (_, o) => o.Lines.Any() && o.Lines.Min(l => l.Price) < money,
            (_, o) => o.Lines.Any() && o.Lines.Average(l => l.Count) > 0.5,
            (_, o) => o.Lines.Any(l => o.Tags.Contains(l.Sku)),
            (_, o) =>
                o
                    .Lines.Select(l => o.Tags.Count(t => t == l.Sku))
                    .Any(count => o.Tags.Any(t => t.Length > count && count > 0)),
            (_, o) => o.Lines.Select(l => l.Count).FirstOrDefault() == n,
            (_, o) => o.Stock.GetValueOrDefault(tag) == n,
            (_, o) => o.Stock.ContainsKey(tag) && o.Stock[tag] > n,
            (_, o) => o.Stock.Values.Sum() > n,
            (_, o) => o.Stock.Keys.Any(k => k.Length == 3),
            (_, o) => o.Stock.Any(entry => entry.Key == tag && entry.Value > 0),
            (_, o) => o.Lines.Any(l => o.Stock.GetValueOrDefault(l.Sku) < l.Count),
        ];
    }

    private static Condition Join(Func<Expression, Expression, Expression> join, Condition left, Condition right) =>
        left.Update(join(left.Body, new Rebinder(right, left).Visit(right.Body)), left.Parameters);

    private sealed class Rebinder(Condition from, Condition to) : ExpressionVisitor
    {
        protected override Expression VisitParameter(ParameterExpression node) =>
            from.Parameters.IndexOf(node) is >= 0 and var at ? to.Parameters[at] : node;
    }
}
