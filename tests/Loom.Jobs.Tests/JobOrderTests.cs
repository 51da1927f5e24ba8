using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using static Loom.TestSupport.JobTesting;

namespace Loom.Jobs.Tests;

/// <summary>J8: the jobs of an order key run in the order of their enqueues.</summary>
[OnEachStore]
[Needs(Need.Memory)]
internal sealed class JobOrderTests
{
    /// <summary>They fall, so the order of the store's keys is the wrong one.</summary>
    private static string[] Ids(int count) => [.. Enumerable.Range(0, count).Select(i => $"{9999 - i}")];

    [Test]
    public async Task Jobs_keep_the_order_of_one_key_within_the_limit_of_another()
    {
        await using RunningQueue queue = new RunningQueue().Start(3);
        string[] ids = [.. Ids(5).SelectMany(id => "abcd".Select(cluster => cluster + id))];
        await queue.Jobs.EnqueueManyAsync(ids, id =>
            Plain with
            {
                Id = id,
                OrderKey = id[..1],
                ConcurrencyKey = "tenant",
                ConcurrencyLimit = 2,
            }
        );
        await queue.Test.RunJobsAsync();

        Assert.That(queue.Begun.OrderBy(id => id[0]), Is.EqualTo(ids.OrderBy(id => id[0])));
        Assert.That(queue.ClaimsAtEachRevision().Max(claims => claims.Length), Is.EqualTo(2));
        Assert.That(queue.ClaimsAtEachRevision().Select(claims => claims.Select(id => id[0])), Has.All.Unique);
    }

    [TestCase(30, 1)]
    [TestCase(30, 3)]
    [TestCase(600, 3, Category = Tier.Slow)]
    public async Task The_order_holds_for_jobs_with_the_same_delay(int count, int runners)
    {
        await using RunningQueue queue = new RunningQueue().Start(runners);
        foreach (string id in Ids(count))
        {
            await queue.Jobs.EnqueuePlainAsync(
                new()
                {
                    Id = id,
                    OrderKey = "ann",
                    Delay = TimeSpan.FromMinutes(5),
                }
            );
        }

        await queue.Test.RunJobsAsync(TimeSpan.FromMinutes(5));
        Assert.That(queue.Begun, Is.EqualTo(Ids(count)));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task The_order_holds_after_the_death_of_a_worker([Values(1, 2)] int deaths)
    {
        await using RunningQueue queue = new();
        foreach (string id in Ids(30))
        {
            await queue.Jobs.EnqueuePlainAsync(new() { Id = id, OrderKey = "ann" });
        }

        // After the second death the first job waits, and the others must wait behind it.
        for (int death = 0; death < deaths; death++)
        {
            await using ManualWorker doomed = queue.Jobs.OpenManualWorker();
            await doomed.NextAsync();
        }

        await queue.Start(3).Test.RunJobsAsync(TimeSpan.FromMinutes(1));
        Assert.That(queue.Begun, Is.EqualTo(Ids(30)));
    }
}
