using System.Net;
using static LoomSamples.Launcher;

namespace LoomSamples;

/// <summary>Readers and authors use three servers. The leader is killed meanwhile. Then every list must be right everywhere.</summary>
internal static class Story
{
    private const int ArticleCount = 90;
    private const int CommentCount = 130;

    private static readonly string[] Authors = ["ann", "bob", "cid"];

    public static async Task TellAsync(Fleet fleet)
    {
        await fleet.StartAsync();
        await RegisterAsync(fleet);

        Server leader = await fleet.FindAsync("/lb/leader");
        string[] others = [.. fleet.Servers.Where(server => server != leader).Select(server => server.Url)];
        await PublishAsync(fleet, others, leader);
        await DiscussAsync(fleet, others);

        Say($"{leader} starts again.");
        await fleet.StartAsync(leader);
        await fleet.SendAsync(HttpMethod.Put, $"{others[0]}/users/bob/follow?user=ann");
        foreach (Server server in fleet.Servers)
        {
            await CheckListsAsync(fleet, server);
        }
    }

    private static async Task RegisterAsync(Fleet fleet)
    {
        foreach (string name in Authors)
        {
            await fleet.SendAsync(
                HttpMethod.Post,
                $"{fleet.Servers[0].Url}/users",
                new User(name, $"{name}@example.com")
            );
        }

        (HttpStatusCode Status, string Body)[] rivals = await Task.WhenAll(
            fleet.Servers.Select(server =>
                fleet.SendAsync(HttpMethod.Post, $"{server.Url}/users", new User($"zoe of {server}", "Zoe@example.com"))
            )
        );
        Check(
            rivals.Count(one => one.Status == HttpStatusCode.Created) == 1
                && rivals.Count(one => one.Body.Contains("email is taken")) == 2,
            "Three servers register one address at the same time. One succeeds, and two say that the email is taken."
        );
    }

    private static async Task PublishAsync(Fleet fleet, string[] urls, Server victim)
    {
        Say($"Three authors publish {ArticleCount} articles.");
        await Task.WhenAll(
            Authors.Select(
                async (author, turn) =>
                {
                    for (int number = turn; number < ArticleCount; number += Authors.Length)
                    {
                        Draft draft = new($"Article {number}", "Text", ["all", number % 2 == 0 ? "even" : "odd"]);
                        await fleet.SendAsync(HttpMethod.Post, $"{urls[number % 2]}/articles?user={author}", draft);
                        if (number == ArticleCount / 3)
                        {
                            victim.Kill();
                            Say($"kill -9 {victim}, the leader. The authors go on.");
                        }
                    }
                }
            )
        );
    }

    private static async Task DiscussAsync(Fleet fleet, string[] urls)
    {
        Draft draft = new("Hot topic", "Text", [.. Enumerable.Range(0, 50).Select(number => $"tag{number}")]);
        await fleet.SendAsync(HttpMethod.Post, $"{urls[0]}/articles?user=ann", draft);
        await Parallel.ForAsync(0, CommentCount, async (number, _) =>
            await fleet.SendAsync(
                HttpMethod.Put,
                $"{urls[number % 2]}/articles/hot-topic/comments/{Guid.CreateVersion7()}?user=bob&body=No"
            )
        );
        ArticlePage tagged = await fleet.GetAsync<ArticlePage>($"{urls[1]}/articles?tag=tag49");
        Check(
            tagged.Articles is [{ Author: "ann", Comments: CommentCount }],
            $"An article with 50 tags has {CommentCount} comments."
        );

        (HttpStatusCode refused, _) = await fleet.SendAsync(
            HttpMethod.Delete,
            $"{urls[0]}/articles/hot-topic?user=bob"
        );
        await fleet.SendAsync(HttpMethod.Delete, $"{urls[0]}/articles/hot-topic?user=ann");
        (HttpStatusCode gone, _) = await fleet.SendAsync(HttpMethod.Get, $"{urls[1]}/articles/hot-topic/comments");
        Check(
            refused == HttpStatusCode.Forbidden && gone == HttpStatusCode.NotFound,
            "Only its author can delete it. Its comments and tags go in the same transaction."
        );
    }

    private static async Task CheckListsAsync(Fleet fleet, Server server)
    {
        // Bob has written every third article, and the feed has the newest first.
        IEnumerable<string> ofBob = Enumerable
            .Range(0, ArticleCount)
            .Where(number => number % 3 == 1)
            .Reverse()
            .Select(number => $"article-{number}");
        Dictionary<string, int> tags = await fleet.GetAsync<Dictionary<string, int>>($"{server.Url}/tags");
        Check(
            (await SlugsAsync(fleet, $"{server.Url}/feed?user=ann")).SequenceEqual(ofBob)
                && (await SlugsAsync(fleet, $"{server.Url}/articles?tag=all")).Count == ArticleCount
                && (await SlugsAsync(fleet, $"{server.Url}/articles?tag=even&author=ann")).Count == ArticleCount / 6
                && tags.Count == 3
                && tags["all"] == ArticleCount,
            $"On {server}, the feed, the lists by tag and author, and the counts of the tags have each article once."
        );
    }

    private static async Task<List<string>> SlugsAsync(Fleet fleet, string url)
    {
        List<string> slugs = [];
        for (string? next = url; next is not null; )
        {
            ArticlePage page = await fleet.GetAsync<ArticlePage>(next);
            slugs.AddRange(page.Articles.Select(article => article.Slug));
            next = page.Next is null ? null : $"{url}&cursor={page.Next}";
        }

        return slugs;
    }
}
