using Loom.TestNodes;
using NUnit.Framework;

namespace Loom.Core.Tests.Queries;

/// <summary>Goal: null passes through a Select as it does through a filter.</summary>
[OnEachStore]
internal sealed class NullSelectTests
{
    [Test]
    public async Task A_select_through_a_null_gives_what_the_null_conditional_operator_gives()
    {
        Item[] items =
        [
            new(),
            new()
            {
                Name = "ann",
                Address = new("Oslo", 3),
                Pet = new Dog("Rex", 2),
                Tags = ["x"],
            },
        ];
        LoomMap<int, Item> map = SuiteStore.Open().Map<int, Item>("items");
        await map.FillAsync(items);

        await SameAsync(map.Select(o => o.Address!.City), o => o.Address?.City);
        await SameAsync(map.Select(o => o.Address).Select(a => a!.City.ToUpperInvariant()), o =>
            o.Address?.City.ToUpperInvariant()
        );
        await SameAsync(map.Select(o => o.Address!.Floor ?? -1), o => o.Address?.Floor ?? -1);
        await SameAsync(map.Select(o => o.Address!.Floor.HasValue), o => o.Address?.Floor is not null);
        await SameAsync(map.Select(o => (int?)(o.Name!.Length * 2)), o => o.Name?.Length * 2);
        await SameAsync(map.Select(o => o.Name!.Length > 1), o => o.Name?.Length > 1);
        await SameAsync(map.Select(o => o.Name!.Length != 3), o => o.Name?.Length != 3);
        await SameAsync(map.Select(o => "in " + o.Address!.City), o => "in " + o.Address?.City);
        await SameAsync(map.Select(o => (o.Pet as Dog)!.Name), o => (o.Pet as Dog)?.Name);
        await SameAsync(map.Select(o => o.Lines.FirstOrDefault()!.Sku), o => o.Lines.FirstOrDefault()?.Sku);
        await SameAsync(map.Select(o => o.Name!.Select(char.ToUpperInvariant).ToList()), o =>
            o.Name?.Select(char.ToUpperInvariant).ToList()
        );
        await SameAsync(map.Select(o => new { o.Count, o.Address!.City }), o => new
        {
            o.Count,
            City = o.Address?.City!,
        });
        await SameAsync(map.GroupBy(o => o.Name).Select(g => g.Key!.Trim()), o => o.Name?.Trim());

        async Task SameAsync<T>(LoomQuery<T> query, Func<Item, object?> expected) =>
            Assert.That(await query.ToListAsync(), Is.EqualTo(items.Select(expected).ToList()));
    }

    [Test]
    public async Task A_type_that_cannot_be_null_gets_no_invented_value_and_a_null_variable_still_throws()
    {
        LoomMap<int, Item> map = SuiteStore.Open().Map<int, Item>("items");
        await map.FillAsync(new Item());
        Address? home = null;

        await Assert.ThatAsync(
            () => map.Select(o => o.Name!.Length).ToListAsync(),
            Throws.InvalidOperationException.With.Message.Contains("cast the value in the lambda to")
        );
        await Assert.ThatAsync(
            () => map.Select(o => o.Tenant + home!.City).ToListAsync(),
            Throws.TypeOf<NullReferenceException>()
        );
    }
}
