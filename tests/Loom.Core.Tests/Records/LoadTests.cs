using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using static Loom.Core.Tests.Records.Shop;

namespace Loom.Core.Tests.Records;

/// <summary>Goal: a load stores its records in order, and an error never hides that some of them are stored.</summary>
[OnEachStore]
internal sealed class LoadTests
{
    [Test]
    [Category(Tier.Slow)]
    public async Task A_load_stores_all_records_with_their_entries()
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<int, User> users = store.Map<int, User>("users");
        users.AddIndex("email", user => user.Email!, unique: true);

        long written = await users.LoadAsync([.. Users(2500), new User("last", 2500)], user => user.Age);

        Assert.That(written, Is.EqualTo(2501));
        Assert.That(store.Entries("users"), Has.Length.EqualTo(2501));
        Assert.That(
            await users.Where(user => user.Email == "last").KeysByIndexAsync("email"),
            Is.EqualTo(new[] { 2500 })
        );
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_key_of_an_earlier_transaction_stops_the_load()
    {
        LoomMap<int, User> users = SuiteStore.Open().Map<int, User>("users");

        await Assert.ThatAsync(
            () => users.LoadAsync([.. Users(1000), new User("again", 7)], user => user.Age),
            Throws.TypeOf<OutcomeUnknownException>().With.InnerException.TypeOf<ArgumentException>()
        );

        Assert.That((await users.GetAsync(7))!.Email, Is.EqualTo("u7"));
    }

    [Test]
    public async Task A_load_replaces_a_record_only_when_it_is_told_to()
    {
        LoomMap<int, User> users = SuiteStore.Open().Map<int, User>("users");
        await users.PutAsync(2, new User("mine", 2));

        await Assert.ThatAsync(
            () => users.LoadAsync(Users(4), user => user.Age),
            Refused(LoomErrorCode.RecordExists).And.Message.Contains("overwrite: true")
        );
        await Assert.ThatAsync(
            () => users.LoadAsync(Users(4).ToAsyncEnumerable(), user => user.Age),
            Refused(LoomErrorCode.RecordExists)
        );
        Assert.That(await users.Select(user => user.Email).ToListAsync(), Is.EqualTo(["mine"]));

        Assert.That(await users.LoadAsync(Users(4), user => user.Age, overwrite: true), Is.EqualTo(4));
        Assert.That((await users.GetAsync(2))!.Email, Is.EqualTo("u2"));
    }

    [Test]
    public async Task A_load_that_meets_a_record_says_how_many_are_stored_and_the_rest_can_follow()
    {
        LoomMap<int, int> numbers = SuiteStore.Open().Map<int, int>("numbers");
        await numbers.PutAsync(1001, -1);

        await Assert.ThatAsync(
            () => numbers.LoadAsync(Enumerable.Range(0, 1003), number => number),
            Throws
                .TypeOf<OutcomeUnknownException>()
                .With.Message.Contains("first 1,000 records are stored")
                .And.Property(nameof(LoomException.Code))
                .EqualTo(LoomErrorCode.RecordExists)
        );

        Assert.That(await numbers.LoadAsync([1000, 1002], number => number), Is.EqualTo(2));
        Assert.That((await numbers.CountAsync(), await numbers.GetAsync(1001)), Is.EqualTo((1003, -1)));
    }

    [Test]
    public async Task Of_concurrent_loads_of_one_key_only_one_is_applied()
    {
        LoomMap<int, int> numbers = SuiteStore.Open().Map<int, int>("numbers");
        Task<long>[] loads = [.. Enumerable.Range(0, 8).Select(i => numbers.LoadAsync([i], _ => 1))];

        await Assert.ThatAsync(() => Task.WhenAll(loads), Refused(LoomErrorCode.RecordExists));

        Assert.That(loads.Where(load => load.IsCompletedSuccessfully), Is.EqualTo([loads[await numbers.GetAsync(1)]]));
    }

    [Test]
    public async Task Large_records_go_in_smaller_transactions()
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<int, User> users = store.Map<int, User>("users");
        int[] sizes = [400_000, 1_400_000, 1_400_000];

        await users.LoadAsync(sizes.Select((size, i) => new User(null, i, new string('x', size))), user => user.Age);

        Assert.That(await users.CountAsync(), Is.EqualTo(3));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task An_error_says_how_many_records_are_stored_and_loading_again_works()
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<int, User> users = store.Map<int, User>("users");
        users.AddIndex("email", user => user.Email!, unique: true);

        await Assert.ThatAsync(
            () => users.LoadAsync([.. Users(5), new User("u1", 5)], user => user.Age),
            Refused(LoomErrorCode.UniqueViolation)
        );
        Assert.That(await users.CountAsync(), Is.Zero);

        await Assert.ThatAsync(
            () => users.LoadAsync([.. Users(1500), new User("u1", 1500), .. Users(3500).Skip(1501)], user => user.Age),
            Throws
                .TypeOf<OutcomeUnknownException>()
                .With.Message.Contains("first 1,000 records are stored")
                .And.InnerException.TypeOf<UniqueViolationException>()
        );
        Assert.That(await users.CountAsync(), Is.EqualTo(1000));

        Assert.That(await users.LoadAsync(Users(1501), user => user.Age, overwrite: true), Is.EqualTo(1501));
    }

    [Test]
    [CountsRuns]
    public async Task A_transaction_with_many_writes_still_reads_the_newest_of_each_key()
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<int, int> map = store.Map<int, int>("m");
        Dictionary<int, int> model = [];
        Random random = new(7);

        await store.CommitAsync(async t =>
        {
            for (int step = 1; step < 2000; step++)
            {
                int key = random.Next(50);
                Assert.That(await t.GetAsync(map, key), Is.EqualTo(model.GetValueOrDefault(key)));
                if (step % 300 == 0)
                {
                    t.Delete(KeyRange.Prefix("m/r/"));
                    model.Clear();
                }
                else if (step % 7 == 0)
                {
                    t.Delete(map, key);
                    model.Remove(key);
                }
                else
                {
                    model[key] = await t.UpdateAsync(map, key, _ => step);
                }
            }
        });

        Assert.That(await map.KeysAsync(), Is.EquivalentTo(model.Keys));
    }

    private static IEnumerable<User> Users(int count) => Enumerable.Range(0, count).Select(i => new User($"u{i}", i));
}
