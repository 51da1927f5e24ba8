using Loom.EntityFrameworkCore.Tests.Support;
using Microsoft.EntityFrameworkCore;
using NUnit.Framework;

namespace Loom.EntityFrameworkCore.Tests.Releases;

/// <summary>Goal: an old server that rewrites a JSON column loses no property that a new one has added.</summary>
public sealed class DocumentTests : ShopTests
{
    private DbContext next;

    [SetUp]
    public async Task AddCartAsync()
    {
        next = OpenModel(model =>
            model
                .Entity<Cart>()
                .ComplexProperty(one => one.Content, content => content.ToJson().ComplexCollection(one => one.Items))
        );
        await next.InsertAsync(
            new Cart
            {
                Content = new() { Note = "gift", Items = [new() { Name = "a", Discount = 5 }, new() { Name = "b" }] },
            }
        );
    }

    [Test]
    public async Task Unknown_properties_stay_in_an_object_and_in_the_elements_that_are_unchanged()
    {
        await ChangeAsync(Old(), content =>
        {
            content.Owner = "Ann";
            content.Items = [new() { Name = "c" }, content.Items[0]];
        });
        await ChangeAsync(Old(), content => content.Owner = "Bea");

        Content stored = (await next.Set<Cart>().SingleAsync()).Content;
        Assert.That((stored.Owner, stored.Note), Is.EqualTo(("Bea", "gift")));
        Assert.That(stored.Items.Select(one => (one.Name, one.Discount)), Is.EqualTo([("c", 0), ("a", 5)]));
    }

    [Test]
    public async Task A_changed_element_with_an_unknown_value_needs_a_declaration()
    {
        Assert.That(
            (await FailureOfAsync(() => ChangeAsync(Old(), Replace))).Message,
            Does.Contain("HasRemovedColumns(\"Content.Items[].Discount\")")
        );

        await ChangeAsync(Old("Content.Items[].Discount"), Replace);

        Assert.That((await next.Set<Cart>().SingleAsync()).Content.Items.Single().Name, Is.EqualTo("z"));

        static void Replace(Content content) => content.Items = [new() { Name = "z" }];
    }

    private static async Task ChangeAsync(DbContext db, Action<Content> change)
    {
        change((await db.Set<Cart>().SingleAsync()).Content);
        await db.SaveChangesAsync();
    }

    private DbContext Old(params string[] removed) =>
        OpenModel(model =>
        {
            model.Entity<Cart>().HasRemovedColumns(removed);
            model
                .Entity<Cart>()
                .ComplexProperty(
                    one => one.Content,
                    content =>
                        content
                            .ToJson()
                            .Ignore(one => one.Note)
                            .ComplexCollection(one => one.Items)
                            .Ignore(one => one.Discount)
                );
        });

    public sealed class Cart
    {
        public int Id { get; set; }
        public Content Content { get; set; } = new();
    }

    public sealed class Content
    {
        public string? Owner { get; set; }
        public string? Note { get; set; }
        public List<Item> Items { get; set; } = [];
    }

    public sealed class Item
    {
        public string? Name { get; set; }
        public int Discount { get; set; }
    }
}
