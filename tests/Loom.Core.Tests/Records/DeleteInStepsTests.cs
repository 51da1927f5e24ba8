using Loom.TestNodes;
using NUnit.Framework;

namespace Loom.Core.Tests.Records;

/// <summary>Goal: a delete in steps takes all that its query matches and nothing else, and reports its progress.</summary>
[OnEachStore]
internal sealed class DeleteInStepsTests
{
    /// <summary>More than one step takes.</summary>
    private const int Count = 1100;

    [Test]
    public async Task A_query_by_an_index_and_a_filter_deletes_only_its_matches()
    {
        LoomMap<int, User> users = SuiteStore.Open().Map<int, User>("users");
        users.AddIndex("notes", user => user.Notes);
        await users.LoadAsync(
            Enumerable.Range(0, Count).Select(i => new User(null, i, i == 7 ? "older" : "old")),
            user => user.Age
        );
        List<long> totals = [];

        long deleted = await users
            .Where(user => user.Notes == "old")
            .Where(user => user.Age % 1000 != 50)
            .DeleteInStepsAsync(new Reports(totals.Add));

        Assert.That(deleted, Is.EqualTo(Count - 3));
        Assert.That(totals, Is.Ordered.And.Count.GreaterThan(1).And.Contains(deleted));
        Assert.That(await users.KeysAsync(), Is.EqualTo([7, 50, 1050]));
        Assert.That(await users.OrderBy(user => user.Notes).KeysByIndexAsync("notes"), Is.EqualTo([50, 1050, 7]));
    }

    [Test]
    public async Task A_cancelled_delete_keeps_its_steps_and_a_second_one_takes_the_rest()
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<int, int> numbers = store.Map<int, int>("numbers");
        await numbers.LoadAsync(Enumerable.Range(0, Count), number => number);
        await store.PutAsync("numbers0", 1);
        KeyRange range = KeyRange.Prefix("numbers/");
        using CancellationTokenSource stop = new();

        await Assert.ThatAsync(
            () => store.DeleteInStepsAsync(range, new Reports(_ => stop.Cancel()), stop.Token),
            Throws.InstanceOf<OperationCanceledException>()
        );

        Assert.That(await store.DeleteInStepsAsync(range), Is.InRange(1, Count - 1));
        Assert.That(await numbers.CountAsync(), Is.Zero);
        Assert.That(await store.GetAsync<int>("numbers0"), Is.EqualTo(1));
    }
}
