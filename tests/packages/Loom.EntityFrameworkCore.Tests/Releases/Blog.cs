using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Metadata.Builders;

namespace Loom.EntityFrameworkCore.Tests.Releases;

public sealed class Author
{
    public int Id { get; set; }
    public string? Name { get; set; }
}

public sealed class Post
{
    public int Id { get; set; }
    public string Title { get; set; } = "";
    public int Views { get; set; }
    public int? AuthorId { get; set; }
    public string Slug { get; set; } = "";
}

public sealed class Comment
{
    public int Id { get; set; }
    public int PostId { get; set; }
}

/// <summary>The releases of one application.</summary>
internal static class Blog
{
    /// <summary>It has no slugs, no comments, and no foreign key.</summary>
    public static void First(ModelBuilder model)
    {
        model.Entity<Author>();
        model.Entity<Post>().Ignore(post => post.Slug);
    }

    /// <summary>Returns the first release with a change.</summary>
    public static Action<ModelBuilder> With(Action<ModelBuilder> change) =>
        model =>
        {
            First(model);
            change(model);
        };

    public static EntityTypeBuilder<Post> Slugs(ModelBuilder modelBuilder)
    {
        // sample: efcore-backfill
        modelBuilder
            .Entity<Post>()
            .HasBackfill(post => post.Slug, post => post.Title.ToLowerInvariant() + "-" + post.Id);
        modelBuilder.Entity<Post>().HasIndex(post => post.Slug).IsUnique();
        // end

        return modelBuilder.Entity<Post>();
    }

    public static void Comments(ModelBuilder model, DeleteBehavior onDelete = DeleteBehavior.Cascade) =>
        model.Entity<Comment>().HasOne<Post>().WithMany().HasForeignKey(one => one.PostId).OnDelete(onDelete);

    public static void Authors(ModelBuilder model) =>
        model
            .Entity<Post>()
            .HasOne<Author>()
            .WithMany()
            .HasForeignKey(one => one.AuthorId)
            .OnDelete(DeleteBehavior.Cascade);

    /// <summary>Saves new entities, and forgets them also after an error.</summary>
    public static async Task InsertAsync(this DbContext db, params object[] entities)
    {
        try
        {
            db.AddRange(entities);
            await db.SaveChangesAsync();
        }
        finally
        {
            db.ChangeTracker.Clear();
        }
    }
}
