using System.Linq.Expressions;
using System.Text.Json.Serialization;
using Loom.TestNodes;
using NUnit.Framework;

namespace Loom.Core.Tests.Queries;

/// <summary>Goal: where a class shows another value than it stores, a query has the class's answer or is refused.</summary>
[OnEachStore]
internal sealed partial class ClassStyleTests
{
    private interface IDeletable
    {
        bool IsDeleted { get; }
    }

    [Test]
    public async Task An_override_that_changes_a_value_is_refused_and_deletes_nothing()
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<int, Taxed> taxed = store.Map<int, Taxed>("taxed");
        await taxed.FillAsync(new Taxed { Price = 10, Tax = 5 });
        LoomMap<int, Thing> things = store.Map<int, Thing>("things");
        await things.FillAsync(new Product { Price = 1 }, new Taxed { Price = 10, Tax = 5 });

        await Assert.ThatAsync(
            () => taxed.Where(one => one.Price < 11).ExecuteDeleteAsync(),
            Throws.TypeOf<NotSupportedException>()
        );
        await Assert.ThatAsync(
            () => things.OfType<Product>().CountAsync(one => one.Price > 13),
            Throws.TypeOf<NotSupportedException>()
        );
        await Assert.ThatAsync(
            () => taxed.Select(one => new Taxed { Price = one.Tax, Tax = 1 }).CountAsync(one => one.Price > 5),
            Throws.TypeOf<NotSupportedException>()
        );
        Assert.That(await taxed.CountAsync(), Is.EqualTo(1));
    }

    [Test]
    public async Task A_virtual_property_and_an_interface_run_in_the_store_unless_they_have_code()
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<int, Product> products = store.Map<int, Product>("products");
        await products.FillAsync(new Product { Price = 1 });
        LoomMap<int, Archived> archived = new(store, "archived", LoomSerializer.Json(StyleJson.Default.Archived));
        await archived.FillAsync(new Archived { IsArchived = true });

        QueryExplanation run = await products.Where(IsLive<Product>()).Where(one => one.Price > 0).ExplainAsync();

        Assert.That((run.RunsInStore, run.RecordsUsed), Is.EqualTo((true, 1L)));
        await Assert.ThatAsync(() => archived.CountAsync(IsLive<Archived>()), Throws.TypeOf<NotSupportedException>());

        static Expression<Func<T, bool>> IsLive<T>()
            where T : IDeletable => one => !one.IsDeleted;
    }

    [Test]
    public async Task A_changed_type_is_queried_as_it_is_read_and_ends_the_cursors_of_its_sort()
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<int, Before> before = store.Map<int, Before>("changed");
        await before.FillAsync(new Before([1, 1, 2], 1), new Before([], 2));
        string? cursor = (await before.OrderBy(one => one.Price).ToPageAsync(1)).NextCursor;
        LoomMap<int, After> after = store.Map<int, After>("changed");

        Assert.That(await after.CountAsync(one => one.Sizes.Count == 2 && one.Sizes.Sum() == 3), Is.EqualTo(1));
        await Assert.ThatAsync(() => after.OrderBy(one => one.Price).ToPageAsync(1, cursor), Throws.ArgumentException);
    }

    [JsonDerivedType(typeof(Product), "product")]
    [JsonDerivedType(typeof(Taxed), "taxed")]
    private abstract class Thing;

    private class Product : Thing, IDeletable
    {
        public virtual decimal Price { get; set; }

        public bool IsDeleted { get; set; }
    }

    private sealed class Taxed : Product
    {
        public decimal Tax { get; set; }

        public override decimal Price
        {
            get => base.Price + Tax;
            set => base.Price = value;
        }
    }

    private sealed class Archived : IDeletable
    {
        public bool IsDeleted { get; set; }

        public bool IsArchived { get; set; }

        bool IDeletable.IsDeleted => IsDeleted || IsArchived;
    }

    private sealed record Before(List<int> Sizes, int Price);

    private sealed record After(
        [property: LoomFormerType(typeof(List<int>))] HashSet<int> Sizes,
        [property: LoomFormerType(typeof(int))] decimal Price
    );

    [JsonSerializable(typeof(Archived))]
    private sealed partial class StyleJson : JsonSerializerContext;
}
