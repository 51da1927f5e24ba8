using System.Collections.Concurrent;
using System.Text;
using Loom.Jobs;
using Loom.Scenarios.Processes;
using Loom.TestSupport;
using NUnit.Framework;
using static Loom.Scenarios.Histories.Site;

namespace Loom.Scenarios.Histories;

/// <summary>Goal: a value without a copy harms no other job, record or watch, and the advice of its error works (S9).</summary>
public sealed class LostValueTests
{
    private const string Marker = "PRECIOUS";

    [TestCase(true)]
    [TestCase(false, Category = Tier.Full)]
    public async Task Jobs_maps_and_watches_go_on_around_it(bool isObserver)
    {
        await using Site site = await OneAsync();
        LoomClient client = await site.ConnectAsync();
        JobOptions bytes = new() { Kind = "bytes" };
        string lost = await new JobQueue(client, "work").EnqueueAsync(Encoding.ASCII.GetBytes(Marker), bytes);
        _ = await new JobQueue(client, "work").EnqueueAsync("healthy"u8.ToArray(), bytes);
        _ = await People(client).PutAsync(1, new Person(Marker));
        await DamageAsync(site, client);
        ILoomStore store = isObserver ? await site.ObserveAsync() : client;

        LoomException refusal = (await Assert.CatchAsync<LoomException>(async () => await People(store).GetAsync(1)))!;
        Assert.That((refusal.Code, refusal.IsTransient), Is.EqualTo((LoomErrorCode.Corruption, false)));
        Assert.That(refusal.Message, Does.Contain("put the key again"));
        string backup = Path.Combine(site.Cluster.Root, "backup");
        Assert.That(
            Try("backup", "save", backup, "--endpoints", site.Cluster.Members[0].Endpoint),
            Does.Contain("2 keys of this backup have no value")
        );
        Assert.That(Try("backup", "test", backup), Does.Contain("2 keys of this backup have no value"));

        Revision mended = await People(store).PutAsync(1, new Person("new"));
        Assert.That(await People(store).GetAsync(1), Is.EqualTo(new Person("new")));
        await using IAsyncEnumerator<WatchBatch> watch = store
            .WatchAsync(new WatchQuery(KeyRange.Prefix("people/")) { From = mended, IncludePrevious = true })
            .GetAsyncEnumerator();
        Assert.That(await watch.MoveNextAsync());

        ConcurrentQueue<string> run = [];
        using CancellationTokenSource stop = new();
        JobQueue jobs = new(store, "work");
        Task worker = jobs.RunWorkerAsync(
            (job, _) => Task.Run(() => run.Enqueue(Encoding.ASCII.GetString(job.Payload.Span)), CancellationToken.None),
            stop.Token
        );
        string[] dead = ["jobs", "list", "work", "--state", "dead", "--endpoints", site.Cluster.Members[0].Endpoint];
        _ = await Wait.UntilAsync(
            () => Task.FromResult(Try(dead)),
            said => said.Contains(lost, StringComparison.Ordinal)
        );
        await Wait.UntilAsync(() => !run.IsEmpty);
        await stop.CancelAsync();
        await worker.WaitAsync(Wait.Timeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Assert.That(worker.IsCompleted);
        Assert.That(run, Is.EqualTo(["healthy"]));
    }

    private static LoomMap<int, Person> People(ILoomStore store)
    {
        LoomMap<int, Person> map = new(store, "people");
        _ = map.AddIndex("name", person => person.Name.Length);
        return map;
    }

    /// <summary>After two stops both checkpoints hold the values, so the log needs no copy of them.</summary>
    private static async Task DamageAsync(Site site, LoomClient client)
    {
        MemberProcess member = site.Cluster.Members[0];
        _ = await member.TerminateAsync();
        await site.Cluster.ServeAsync();
        await PutAsync(client, "later");
        _ = await member.TerminateAsync();
        foreach (string file in Directory.GetFiles(member.DataDirectory, "*", SearchOption.AllDirectories))
        {
            string bytes = Encoding.Latin1.GetString(await File.ReadAllBytesAsync(file));
            await File.WriteAllBytesAsync(
                file,
                Encoding.Latin1.GetBytes(bytes.Replace(Marker, "PRECIOUT", StringComparison.Ordinal))
            );
        }

        await site.Cluster.ServeAsync();
        await PutAsync(client, "later");
    }

    private sealed record Person(string Name);
}
