using Loom;

namespace LoomSamples;

internal sealed record User(string Name, string Email);

internal sealed record Article(
    string Slug,
    string Title,
    string Body,
    string[] Tags,
    long AuthorId,
    DateTimeOffset CreatedAt
);

internal sealed record Comment(long AuthorId, string Body);

internal sealed class Users : LoomMap<long, User>
{
    public Users(ILoomStore store)
        : base(store, "users")
    {
        ByName = AddIndex("name", user => user.Name, unique: true);
        AddIndex("email", user => user.Email.ToLowerInvariant(), unique: true);
    }

    public LoomIndex<string, long, User> ByName { get; }
}

internal sealed class Articles : LoomMap<long, Article>
{
    public Articles(ILoomStore store)
        : base(store, "articles")
    {
        BySlug = AddIndex("slug", article => article.Slug, unique: true);
        ByDate = AddIndex("date", article => article.CreatedAt);
        ByAuthor = AddIndex("author", article => article.AuthorId, article => article.CreatedAt);
        ByTag = AddListIndex("tag", article => article.Tags, article => article.CreatedAt);
    }

    public LoomIndex<string, long, Article> BySlug { get; }

    public LoomIndex<DateTimeOffset, long, Article> ByDate { get; }

    public LoomIndex<(long, DateTimeOffset), long, Article> ByAuthor { get; }

    public LoomIndex<(string, DateTimeOffset), long, Article> ByTag { get; }
}

/// <summary>The key begins with the article, so the comments of one article lie together, oldest first.</summary>
internal sealed class Comments(ILoomStore store) : LoomMap<(long Article, Guid Id), Comment>(store, "comments");

/// <summary>Who follows whom, and since when.</summary>
internal sealed class Follows(ILoomStore store)
    : LoomMap<(long Follower, long Author), DateTimeOffset>(store, "follows");

/// <summary>How many articles have each tag.</summary>
internal sealed class Tags(ILoomStore store) : LoomMap<string, int>(store, "tags");
