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
        AddIndex("name", user => user.Name, unique: true);
        AddIndex("email", user => user.Email.ToLowerInvariant(), unique: true);
    }
}

/// <summary>No query names an index. Loom picks the one that fits, and the answer is the same without it.</summary>
internal sealed class Articles : LoomMap<long, Article>
{
    public Articles(ILoomStore store)
        : base(store, "articles")
    {
        AddIndex("slug", article => article.Slug, unique: true);

        // Each list shows the newest articles first. These indexes end with the date, so a page needs no sorting.
        AddIndex("date", article => article.CreatedAt);
        AddIndex("author", article => article.AuthorId, article => article.CreatedAt);
        AddListIndex("tag", article => article.Tags, article => article.CreatedAt);
    }
}

/// <summary>The key begins with the article, so the comments of one article lie together, oldest first.</summary>
internal sealed class Comments(ILoomStore store) : LoomMap<(long Article, Guid Id), Comment>(store, "comments");

/// <summary>Who follows whom, and since when.</summary>
internal sealed class Follows(ILoomStore store)
    : LoomMap<(long Follower, long Author), DateTimeOffset>(store, "follows");

/// <summary>How many articles have each tag.</summary>
internal sealed class Tags(ILoomStore store) : LoomMap<string, int>(store, "tags");
