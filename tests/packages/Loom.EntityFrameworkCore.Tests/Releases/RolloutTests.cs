using Loom.EntityFrameworkCore.Tests.Support;
using Loom.TestNodes;
using Loom.TestSupport;
using Microsoft.EntityFrameworkCore;
using NUnit.Framework;

namespace Loom.EntityFrameworkCore.Tests.Releases;

/// <summary>
/// Goal: a new table, column, index, unique index and foreign key need only a deployment. Method: three members write without
/// a pause while they all migrate at once, change over one by one, roll back, and roll forward again.
/// </summary>
[Category(Tier.Slow)]
public sealed class RolloutTests
{
    private const int FirstPosts = 2500;

    private static readonly Action<ModelBuilder> Old = Blog.First;

    private static readonly Action<ModelBuilder> New = Blog.With(model =>
    {
        Blog.Comments(model);
        Blog.Authors(model);
        Blog.Slugs(model).HasIndex(one => one.Views);
    });

    private readonly Action<ModelBuilder>[] running = [Old, Old, Old];
    private readonly int[] rounds = new int[3];
    private ILoomStore[] stores = [];

    [Test]
    public async Task No_write_fails_and_no_row_is_wrong_in_a_rollout_a_rollback_and_a_second_rollout()
    {
        await using ServerCluster cluster = await ServerCluster.RentAsync();
        stores = [.. cluster.Voters.Select(server => server.Store)];
        await using DbContext first = BuiltDb.On(stores[0], Old);
        await first.InsertAsync([
            new Author(),
            .. Enumerable.Range(0, FirstPosts).Select(_ => new Post { Title = "First" }),
        ]);
        using CancellationTokenSource stop = new();
        Task[] writers = [.. Enumerable.Range(0, 3).Select(server => Task.Run(() => WriteAsync(server, stop.Token)))];

        try
        {
            foreach (Action<ModelBuilder> release in new[] { New, Old, New })
            {
                await Task.WhenAll(stores.Select(store => Task.Run(() => StartAsync(store, release))));
                for (int server = 0; server < running.Length; server++)
                {
                    Volatile.Write(ref running[server], release);
                    int[] goals = [.. rounds.Select(done => done + 4)];
                    await Wait.UntilAsync(
                        () =>
                            writers.Any(one => one.IsCompleted)
                            || rounds.Zip(goals).All(one => one.First >= one.Second),
                        () => $"the rounds are {string.Join(", ", rounds)}"
                    );
                }
            }
        }
        finally
        {
            await stop.CancelAsync();
            await Task.WhenAll(writers);
        }

        await using DbContext db = BuiltDb.On(stores[0], New);
        await db.Database.MigrateAsync();
        List<Post> posts = await db.Set<Post>().ToListAsync();
        Assert.That(posts, Has.Count.EqualTo(FirstPosts + rounds.Sum()));
        Assert.That(
            posts.Where(one => one.Slug != $"{one.Title.ToLowerInvariant()}-{one.Id}" && one.Slug != one.Title),
            Is.Empty
        );
        Assert.That(posts.Where(one => one.Title == "First").Select(one => one.Views), Is.All.EqualTo(1));
        Assert.That(await db.Set<Comment>().CountAsync(), Is.Zero);
    }

    private static async Task StartAsync(ILoomStore store, Action<ModelBuilder> release)
    {
        await using DbContext db = BuiltDb.On(store, release);
        await db.Database.MigrateAsync();
        int raised = await db.Set<Post>()
            .Where(one => one.Title == "First")
            .ExecuteUpdateInStepsAsync("raise", set => set.SetProperty(one => one.Views, one => one.Views + 1));
        Assert.That(raised, Is.EqualTo(FirstPosts));
    }

    /// <summary>Each round leaves one post. It deletes another, on which the next server comments if that has the new release.</summary>
    private async Task WriteAsync(int server, CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            await using DbContext db = BuiltDb.On(stores[server], Volatile.Read(ref running[server]));
            Post[] posts = [NewPost(), NewPost()];
            await db.InsertAsync(posts);
            int neighbor = (server + 1) % stores.Length;
            if (Volatile.Read(ref running[neighbor]) == New)
            {
                await using DbContext other = BuiltDb.On(stores[neighbor], New);
                await other.InsertAsync(new Comment { PostId = posts[0].Id });
            }

            int doomed = posts[0].Id;
            await db.Set<Post>().Where(one => one.Id == doomed).ExecuteDeleteAsync(CancellationToken.None);
            Interlocked.Increment(ref rounds[server]);
        }

        static Post NewPost()
        {
            string title = $"Post {Guid.NewGuid()}";
            return new()
            {
                Title = title,
                Slug = title,
                AuthorId = 1,
            };
        }
    }
}
