using System.Text;
using Loom.EntityFrameworkCore.Tests.Support;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Metadata.Builders;
using NUnit.Framework;

namespace Loom.EntityFrameworkCore.Tests.Releases;

/// <summary>Goal: a query reads a property that a stored document lacks as its entity does.</summary>
public sealed class OlderDocumentTests : ShopTests
{
    [Test]
    public async Task A_required_value_has_its_default_and_an_optional_one_is_null([Values] bool isOptional)
    {
        await Open(isOptional, nameof(Site.IsVerified), nameof(Site.Floor), nameof(Site.Tags))
            .InsertAsync(new Firm { Site = new(), Branches = [new()] });
        IQueryable<Firm> firms = Open(isOptional, nameof(Site.Tags)).Set<Firm>();

        Assert.That(await firms.CountAsync(one => !one.Site!.IsVerified && one.Site.Floor == null), Is.EqualTo(1));
        Assert.That(await firms.OrderBy(one => one.Id).Take(5).CountAsync(one => !one.Site!.IsVerified), Is.EqualTo(1));
        Assert.That(
            await firms.CountAsync(one => one.Branches.Any(site => !site.IsVerified && site.Floor == null)),
            Is.EqualTo(1)
        );
        Assert.That(await firms.Select(one => one.Site!.IsVerified).SingleAsync(), Is.False);
        Assert.That(
            (await FailureOfAsync(() => Open(isOptional).Database.MigrateAsync())).Message,
            Does.Contain("Site.Tags has a value")
        );
    }

    [Test]
    public async Task A_copy_writes_that_default_because_SQL_would_read_null()
    {
        await Open(isOptional: false, nameof(Site.IsVerified), nameof(Site.Tags))
            .InsertAsync(new Firm { Site = new() });

        await Open(isOptional: false, nameof(Site.Tags))
            .CopyToAsync(
                OpenModel(Model(isOptional: false, nameof(Site.Tags)), options => options.UseLoom(Store, "other"))
            );

        KeyValue copied = Store.Range(KeyRange.Prefix("other/Firm/r/")).KeyValues.Single();
        Assert.That(Encoding.UTF8.GetString(copied.Value.Span), Does.Contain("\"IsVerified\":false"));
    }

    private DbContext Open(bool isOptional, params string[] lacks) => OpenModel(Model(isOptional, lacks));

    private static Action<ModelBuilder> Model(bool isOptional, params string[] lacks) =>
        model =>
        {
            EntityTypeBuilder<Firm> firm = model.Entity<Firm>();
            ComplexPropertyBuilder<Site> site = firm.ComplexProperty(one => one.Site).IsRequired(!isOptional).ToJson();
            ComplexCollectionBuilder<Site> branches = firm.ComplexCollection(one => one.Branches).ToJson();
            foreach (string name in lacks)
            {
                site.Ignore(name);
                branches.Ignore(name);
            }
        };

    public sealed class Firm
    {
        public int Id { get; set; }

        public Site? Site { get; set; }

        public List<Site> Branches { get; set; } = [];
    }

    public sealed class Site
    {
        public string City { get; set; } = "";

        public bool IsVerified { get; set; }

        public int? Floor { get; set; }

        public List<string> Tags { get; set; } = [];
    }
}
