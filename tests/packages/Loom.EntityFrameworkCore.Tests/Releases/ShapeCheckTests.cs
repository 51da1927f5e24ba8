using Loom.Core.Model;
using Loom.Core.Shapes;
using Loom.EntityFrameworkCore.Tests.Support;
using Loom.Testing;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using NUnit.Framework;
using ShopContext = Loom.EntityFrameworkCore.Tests.Support.ShopDb;

namespace Loom.EntityFrameworkCore.Tests.Releases;

/// <summary>Goal: a test with a file of shapes refuses what production would refuse.</summary>
public sealed class ShapeCheckTests : ShopTests
{
    private readonly string shapesFile = Path.GetTempFileName();

    [TearDown]
    public void DeleteFile() => File.Delete(shapesFile);

    [Test]
    public async Task An_unchanged_model_has_nothing_to_report()
    {
        await SaveShapesAsync(Open());

        // sample: efcore-check-shapes
        await using LoomTestStore test = new();
        await using ShopContext db = new(new DbContextOptionsBuilder<ShopContext>().UseLoom(test.Store).Options);
        ShapeReport report = await LoomTestStore.CheckShapesAsync(shapesFile, db.GetInfrastructure());
        // end

        Assert.That(report.ToString(), Is.Empty);
        Assert.That(test.Store.Range(KeyRange.All).TotalCount, Is.Zero);
    }

    [Test]
    public async Task Renames_are_refused_and_additions_are_reported()
    {
        await SaveShapesAsync(OpenModel(Blog.First));

        await Assert.ThatAsync(
            () => CheckAsync(model => model.Entity<Post>().Property(one => one.Title).HasColumnName("Heading")),
            Throws.InstanceOf<LoomException>().With.Message.Contain("HasColumnName(\"Title\")")
        );
        await Assert.ThatAsync(
            () => CheckAsync(model => model.HasDefaultSchema("blog")),
            Throws.InstanceOf<LoomException>().With.Message.Contain("ToTable(\"Post\")")
        );
        ShapeReport report = await CheckAsync(model =>
        {
            Blog.Comments(model);
            Blog.Slugs(model).Property(one => one.Title).HasMaxLength(5);
        });

        Assert.That(report.NewMaps, Is.EqualTo(["db/Comment"]));
        Assert.That(report.NewIndexes, Does.Contain("db/Post/IX_Post_Slug"));
        Assert.That(
            report.NewRules,
            Is.EqualTo(["db/Post: Title has a length of up to 5", "db/Post: IX_Post_Slug is unique"])
        );

        Task<ShapeReport> CheckAsync(Action<ModelBuilder> change) =>
            LoomTestStore.CheckShapesAsync(shapesFile, OpenModel(Blog.With(change)).GetInfrastructure());
    }

    /// <summary>Writes what <c>loom map shapes -o json</c> prints.</summary>
    private async Task SaveShapesAsync(DbContext production)
    {
        await production.Database.MigrateAsync();
        KeyRange all = KeyRange.Prefix("");
        await File.WriteAllBytesAsync(
            shapesFile,
            ShapeFile.Write(
                Store.Range(StoredShape.Query(all)).KeyValues,
                Store.Range(StoredIndex.Query(all)).KeyValues
            )
        );
    }
}
