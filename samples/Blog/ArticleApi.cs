using Loom;

namespace LoomSamples;

internal sealed record Draft(string Title, string Body, string[] Tags);

internal sealed record ArticleView(string Slug, string Title, string[] Tags, string Author, long Comments);

internal sealed record ArticlePage(ArticleView[] Articles, string? Next);

internal sealed class ArticleApi(
    ILoomStore store,
    UserApi accounts,
    Users users,
    Articles articles,
    Comments comments,
    Follows follows,
    Tags tags
)
{
    private const int PageSize = 20;

    /// <summary>The slug is unique, so a client can repeat this after any error, on any server.</summary>
    public async Task<IResult> PublishAsync(Draft draft, string user)
    {
        string slug = draft.Title.ToLowerInvariant().Replace(' ', '-');
        Article article = new(
            slug,
            draft.Title,
            draft.Body,
            [.. draft.Tags.Distinct()],
            await accounts.IdOfAsync(user),
            store.Time.GetUtcNow()
        );
        long id = await store.NextIdAsync("article");
        try
        {
            await store.CommitAsync(async t =>
            {
                t.Insert(articles, id, article);
                await CountTagsAsync(t, article, +1);
            });
            return Results.Created();
        }
        catch (UniqueViolationException)
        {
            return Results.Conflict("An article has this title already.");
        }
    }

    /// <summary>The article, its comments and the counts of its tags change together.</summary>
    public Task<IResult> DeleteAsync(string slug, string user) =>
        store.CommitAsync(async t =>
        {
            LoomRecord<long, Article> article = await FindAsync(slug);
            if (article.Value.AuthorId != await accounts.IdOfAsync(user))
            {
                return Results.StatusCode(StatusCodes.Status403Forbidden);
            }

            t.Delete(articles, article.Key);
            await t.Query(CommentsOf(article.Key)).ExecuteDeleteAsync();
            await CountTagsAsync(t, article.Value, -1);
            return Results.NoContent();
        });

    /// <summary>The transaction reads the article, so no comment outlives an article that is deleted at the same time.</summary>
    public Task CommentAsync(string slug, Guid id, string body, string user) =>
        store.CommitAsync(async t =>
            t.Put(comments, ((await FindAsync(slug)).Key, id), new Comment(await accounts.IdOfAsync(user), body))
        );

    public async Task<List<Comment>> CommentsAsync(string slug)
    {
        LoomRecord<long, Article> article = await FindAsync(slug);
        return await CommentsOf(article.Key).ToListAsync();
    }

    /// <summary>Each filter that the request has adds a condition. Nothing is read until the page is asked for.</summary>
    public async Task<ArticlePage> ListAsync(string? tag, string? author, string? cursor)
    {
        LoomQuery<long, Article> query = articles;
        if (tag is not null)
        {
            query = query.Where(article => article.Tags.Contains(tag));
        }

        if (author is not null)
        {
            long authorId = await accounts.IdOfAsync(author);
            query = query.Where(article => article.AuthorId == authorId);
        }

        return await NewestAsync(query, cursor);
    }

    /// <summary>Loom has no joins. So one query finds the authors, and a second one their articles.</summary>
    public async Task<ArticlePage> FeedAsync(string user, string? cursor)
    {
        long follower = await accounts.IdOfAsync(user);
        List<long> authors = await follows
            .Where((key, _) => key.Follower == follower)
            .Select((key, _) => key.Author)
            .ToListAsync();
        return await NewestAsync(articles.Where(article => authors.Contains(article.AuthorId)), cursor);
    }

    public Task<Dictionary<string, int>> TagsAsync() =>
        tags.WithKeys().ToDictionaryAsync(tag => tag.Key, tag => tag.Value);

    private async Task<ArticlePage> NewestAsync(LoomQuery<long, Article> query, string? cursor)
    {
        Page<LoomRecord<long, Article>> page = await query
            .OrderByDescending(article => article.CreatedAt)
            .WithKeys()
            .ToPageAsync(PageSize, cursor);
        IReadOnlyDictionary<long, User> authors = await users.GetManyAsync(
            page.Items.Select(record => record.Value.AuthorId)
        );
        ArticleView[] views = await Task.WhenAll(
            page.Items.Select(async record => new ArticleView(
                record.Value.Slug,
                record.Value.Title,
                record.Value.Tags,
                authors[record.Value.AuthorId].Name,
                await CommentsOf(record.Key).CountAsync()
            ))
        );
        return new ArticlePage(views, page.NextCursor);
    }

    /// <summary>A condition on the first part of the key needs no index.</summary>
    private LoomQuery<(long Article, Guid Id), Comment> CommentsOf(long articleId) =>
        comments.Where((key, _) => key.Article == articleId);

    private async Task<LoomRecord<long, Article>> FindAsync(string slug) =>
        await articles.Where(article => article.Slug == slug).WithKeys().FirstOrDefaultAsync()
        ?? throw new KeyNotFoundException($"There is no article {slug}.");

    private async Task CountTagsAsync(LoomTransaction t, Article article, int change)
    {
        foreach (string tag in article.Tags)
        {
            if (await t.UpdateAsync(tags, tag, count => count + change) == 0)
            {
                t.Delete(tags, tag);
            }
        }
    }
}
