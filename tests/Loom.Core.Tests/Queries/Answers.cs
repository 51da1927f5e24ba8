using System.Linq.Expressions;
using System.Text.Json;
using System.Text.Json.Serialization;
using Loom.Core.Runtime;
using NUnit.Framework;

namespace Loom.Core.Tests.Queries;

/// <summary>Ends a random query with a random call, and compares Loom's answer with that of LINQ to objects.</summary>
internal sealed class Answers(
    Draws draw,
    LoomQuery<ItemKey, Item> all,
    IReadOnlyList<(ItemKey Key, Item Value)> records
)
{
    private static readonly JsonSerializerOptions WithFields = new()
    {
        IncludeFields = true,
        NumberHandling = JsonNumberHandling.AllowNamedFloatingPointLiterals,
    };

    private DrawnQuery query = null!;

    /// <summary>Checks one query, and returns the name of the index that it has used, if it has asked for that.</summary>
    public async Task<string?> CheckAsync()
    {
        int kind = draw.Next(20);
        query = new(draw, all, records, maySlice: kind >= 6);
        await (
            kind switch
            {
                0 or 1 => PagesAsync(),
                2 or 3 => GroupsAsync(),
                4 or 5 => SearchAsync(),
                6 or 7 => CountAsync(),
                8 or 9 => TotalAsync(),
                11 or 12 => CountSimpleAsync(),
                10 => ListAsync((key, _) => key, isStreamed: true),
                >= 16 => SelectAsync(),
                _ => ListAsync((key, _) => key, isStreamed: false),
            }
        );
        return kind == 15 ? (await query.Loom.ExplainAsync()).IndexName : null;
    }

    private void Fail(string call, object? found, object? expected) =>
        throw new AssertionException($"{query} as {call}\n  Loom: {found}\n  LINQ: {expected}");

    private async Task SameAsync<T>(string call, Task<List<T>> found, IEnumerable<T> expected) =>
        Same(call, await found, expected);

    private void Same<T>(string call, IEnumerable<T> found, IEnumerable<T> expected)
    {
        if (!found.SequenceEqual(expected))
        {
            Fail(call, string.Join(' ', found), string.Join(' ', expected));
        }
    }

    private async Task EqualAsync<T>(string call, Task<T> found, T expected) => Same(call, [await found], [expected]);

    private Task SelectAsync()
    {
        bool isStreamed = draw.Chance(2);
        return draw.Next(7) switch
        {
            0 => ListAsync((_, o) => o.Name, isStreamed),
            1 => ListAsync(
                (key, o) =>
                    new
                    {
                        key,
                        o.Count,
                        o.At,
                        o.Tenant,
                        Twice = 2 * o.Count,
                    },
                isStreamed
            ),
            2 => ListAsync(
                (_, o) =>
                    new
                    {
                        o.Rank,
                        o.Price,
                        o.Score,
                        o.Status,
                        o.Former,
                        o.Marks,
                        o.Due,
                    },
                isStreamed
            ),
            3 => ListAsync(
                (_, o) =>
                    new
                    {
                        o.Address,
                        o.Tags,
                        o.Lines,
                        o.Stock,
                        o.Owner,
                    },
                isStreamed
            ),
            4 => ListAsync((_, o) => new { o.Pet, o.Weight }, isStreamed),
            _ => ListAsync((_, o) => o, isStreamed),
        };
    }

    /// <summary>Compares the results as JSON. While a stream is open, another query may take all the memory.</summary>
    private async Task ListAsync<T>(Expression<Func<ItemKey, Item, T>> selector, bool isStreamed)
    {
        LoomQuery<T> selected = query.Loom.Select(selector);
        List<T> found = isStreamed ? [] : await selected.ToListAsync();
        await foreach (T result in isStreamed ? selected.AsAsyncEnumerable() : AsyncEnumerable.Empty<T>())
        {
            found.Add(result);
            if (draw.Chance(8))
            {
                using MemoryShare rival = new(QueryMemory.Current);
                rival.TryCover(QueryMemory.Current.MaxBytes - draw.OneOf(0, 1000, 4000), MemoryClaim.Urgent);
            }
        }

        Func<ItemKey, Item, T> select = selector.Compile(preferInterpretation: true);
        Same(
            $"{(isStreamed ? "a stream" : "a list")} of {selector}",
            found.Select(one => JsonSerializer.Serialize(one, WithFields)),
            query.Linq.Select(one => JsonSerializer.Serialize(select(one.Key, one.Value), WithFields))
        );
    }

    private Task CountAsync() =>
        draw.Chance(3)
            ? EqualAsync("Any", query.Loom.AnyAsync(), query.Linq.Any())
            : EqualAsync("Count", query.Loom.CountAsync(), query.Linq.Count());

    /// <summary>An index often serves all of one simple condition. Its count then reads no record, so no filter hides a wrong range.</summary>
    private Task CountSimpleAsync()
    {
        Expression<Func<ItemKey, Item, bool>> condition = draw.Condition(depth: 0);
        Func<ItemKey, Item, bool> holds = condition.Compile(preferInterpretation: true);
        return EqualAsync(
            $"nothing, but a count of {condition}",
            all.Where(condition).CountAsync(),
            records.Count(one => holds(one.Key, one.Value))
        );
    }

    private Task TotalAsync() =>
        draw.Next(8) switch
        {
            0 => EqualAsync(
                "Sum of prices",
                query.Loom.SumAsync(o => o.Price * o.Count),
                query.Values.Sum(o => o.Price * o.Count)
            ),
            1 => EqualAsync("Sum of scores", query.Loom.SumAsync(o => o.Score), query.Values.Sum(o => o.Score)),
            2 => EqualAsync("Sum of weights", query.Loom.SumAsync(o => o.Weight), query.Values.Sum(o => o.Weight)),
            3 => EqualAsync("Average", query.Loom.AverageAsync(o => o.Score), query.Values.Average(o => o.Score)),
            4 => EqualAsync("Min of scores", query.Loom.MinAsync(o => o.Score), query.Values.Min(o => o.Score)),
            5 => EqualAsync(
                "Max of times",
                query.Loom.MaxAsync(o => (DateTime?)o.At),
                query.Values.Max(o => (DateTime?)o.At)
            ),
            6 => EqualAsync(
                "Min of weights",
                query.Loom.MinAsync(o => (double?)o.Weight),
                query.Values.Min(o => (double?)o.Weight)
            ),
            _ => EqualAsync(
                "Max of names",
                query.Loom.Select(o => o.Name).MaxAsync(),
                query.Values.Select(o => o.Name).Max(DrawnQuery.TextOrder)
            ),
        };

    private Task SearchAsync()
    {
        int n = draw.Number();
        return draw.Next(5) switch
        {
            0 => EqualAsync(
                "First",
                query.Loom.Select((key, _) => key).FirstOrDefaultAsync(),
                query.Linq.FirstOrDefault().Key
            ),
            1 => EqualAsync(
                "Last",
                query.Loom.Select((key, _) => key).LastOrDefaultAsync(),
                query.Linq.LastOrDefault().Key
            ),
            2 => EqualAsync("All", query.Loom.AllAsync(o => o.Score > n), query.Values.All(o => o.Score > n)),
            3 => EqualAsync("Count", query.Loom.CountAsync(), query.Linq.Count()),
            _ => SameAsync(
                "a filter behind a Select",
                query
                    .Loom.Select(o => new { o.Name, Total = o.Price * o.Count })
                    .Where(row => row.Total > n)
                    .OrderBy(row => row.Total)
                    .ToListAsync(),
                query
                    .Values.Select(o => new { o.Name, Total = o.Price * o.Count })
                    .Where(row => row.Total > n)
                    .OrderBy(row => row.Total)
            ),
        };
    }

    private Task GroupsAsync() =>
        draw.Next(6) switch
        {
            0 => SameAsync(
                "sums by status",
                query
                    .Loom.GroupBy(o => o.Status)
                    .Select(g => new
                    {
                        g.Key,
                        Count = g.Count(),
                        Sum = g.Sum(o => o.Price),
                        Best = g.Max(o => o.Score),
                        Mean = g.Average(o => o.Count),
                    })
                    .ToListAsync(),
                query
                    .Values.GroupBy(o => o.Status)
                    .Select(g => new
                    {
                        g.Key,
                        Count = g.Count(),
                        Sum = g.Sum(o => o.Price),
                        Best = g.Max(o => o.Score),
                        Mean = g.Average(o => o.Count),
                    })
            ),
            1 => SameAsync(
                "the largest groups",
                query
                    .Loom.GroupBy(o => new { o.Tenant, o.At.Year })
                    .Where(g => g.Any(o => o.IsActive))
                    .OrderByDescending(g => g.Count())
                    .Select(g => new { g.Key, Active = g.Where(o => o.IsActive).Select(o => o.Count).Sum() })
                    .Skip(1)
                    .Take(3)
                    .ToListAsync(),
                query
                    .Values.GroupBy(o => new { o.Tenant, o.At.Year })
                    .Where(g => g.Any(o => o.IsActive))
                    .OrderByDescending(g => g.Count())
                    .Select(g => new { g.Key, Active = g.Where(o => o.IsActive).Select(o => o.Count).Sum() })
                    .Skip(1)
                    .Take(3)
            ),
            2 => SameAsync(
                "groups in reverse",
                query
                    .Loom.GroupBy(o => o.Count % 2)
                    .Select(g => new { g.Key, AreCheap = g.All(o => o.Price < 100) })
                    .Reverse()
                    .ToListAsync(),
                query
                    .Values.GroupBy(o => o.Count % 2)
                    .Select(g => new { g.Key, AreCheap = g.All(o => o.Price < 100) })
                    .Reverse()
            ),
            3 => SameAsync(
                "distinct names",
                query.Loom.Select(o => o.Name).Distinct().ToListAsync(),
                query.Values.Select(o => o.Name).Distinct()
            ),
            4 => EqualAsync(
                "a count of distinct values",
                query.Loom.Select(o => new { o.Due, o.Price }).Distinct().CountAsync(),
                query.Values.Select(o => new { o.Due, o.Price }).Distinct().Count()
            ),
            _ => EqualAsync(
                "the largest sum",
                query
                    .Loom.GroupBy(o => o.Score, o => o.Count)
                    .MaxAsync(g => (int?)g.Sum() + g.Count(count => count == g.Key)),
                query.Values.GroupBy(o => o.Score).Max(g => (int?)g.Sum(o => o.Count) + g.Count(o => o.Count == g.Key))
            ),
        };

    /// <summary>Follows the cursors to the last page, and from there back to the first.</summary>
    private async Task PagesAsync()
    {
        int size = draw.OneOf(3, 7, 20);
        ItemKey[][] expected = [.. query.Linq.Select(one => one.Key).Chunk(size).DefaultIfEmpty([])];
        LoomQuery<ItemKey> keys = query.Loom.Select((key, _) => key);
        Page<ItemKey> page = null!;
        for (int i = 0; i < expected.Length; i++)
        {
            page = await keys.ToPageAsync(size, page?.NextCursor, withTotal: i < 2);
            Same($"page {i} of {size}", page.Items, expected[i]);
            Same(
                $"the total and the cursors of page {i}",
                [(page.TotalCount, page.PreviousCursor is null, page.NextCursor is null)],
                [(i < 2 ? query.Linq.LongCount() : default(long?), i == 0, i == expected.Length - 1)]
            );
        }

        for (int i = expected.Length - 2; i >= 0; i--)
        {
            page = await keys.ToPageAsync(size, page.PreviousCursor);
            Same($"page {i} of {size}, backwards", page.Items, expected[i]);
            Same(
                $"the cursors of page {i}, backwards",
                [(page.PreviousCursor is null, page.NextCursor is null)],
                [(i == 0, false)]
            );
        }
    }
}
