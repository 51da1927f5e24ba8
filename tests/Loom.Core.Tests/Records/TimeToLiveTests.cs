using Loom.Core.Records;
using Loom.Raft.Consensus;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using static Loom.Core.Tests.Records.Shop;

namespace Loom.Core.Tests.Records;

/// <summary>Puts with a time to live. Times are days, so that the speed of the machine does not count.</summary>
[OnEachStore]
internal sealed class TimeToLiveTests
{
    private static readonly TimeSpan Day = TimeSpan.FromDays(1);

    [Test]
    [Needs(Need.OwnStore)]
    public async Task A_record_goes_with_its_entries_and_not_before_its_time()
    {
        await using LoomStore store = ImmediateNode.OpenStore(out ImmediateNode node);
        LoomMap<int, User> map = new(store, "m");
        map.AddIndex("email", user => user.Email, unique: true);
        map.AddIndex("age", user => user.Age);
        User large = new("a", 1, new string('x', 1000));
        await map.PutAsync(1, large);
        await map.PutAsync(1, large, Day);
        await map.UpdateAsync(1, old => old! with { Age = 2 });
        await map.PutAsync(2, new User("b", 1), Day);
        await map.PutAsync(2, new User("b", 1));
        await store.PutAsync("n", 1, Day);
        await store.IncrementAsync("n", 1);

        await store.PassAsync(node, Day);
        Assert.That((map.Get(1), store.Get<int>("n")), Is.EqualTo((large with { Age = 2 }, 2)));

        await store.PassAsync(node, (Day * 0.02) + TimeSpan.FromSeconds(3));
        Assert.That(
            await map.OrderBy(user => user.Age).KeysByIndexAsync("age"),
            Is.EqualTo(new[] { 2 }),
            "put again without a time to live"
        );
        await map.DeleteAsync(2);
        Assert.That(store.RawKeys(), Is.Empty);
    }

    // The tooltip of PutAsync and the pages give these figures. The test store has no margin for clocks, so the test
    // moves it by the time that a real leader counts.
    [Test]
    [Needs(Need.Memory)]
    public async Task A_time_to_live_of_100_seconds_lasts_110_to_113([Values(0, 1, 2)] int way)
    {
        await using SuiteStore test = new();
        ILoomStore store = test.Store;
        TimeSpan asked = TimeSpan.FromSeconds(100);

        // The last way finds a known lease with the longest time that it may share.
        await store.PutAsync("other", 1, way == 2 ? TimeSpan.FromSeconds(100.9) : Day);
        await (way == 1 ? store.CommitAsync(t => t.Put("k", 1, asked)) : store.PutAsync("k", 1, asked));

        await test.AdvanceAsync(CountedByLeader(110));
        Assert.That(store.Local().Get("k"), Is.Not.Null);
        await test.AdvanceAsync(CountedByLeader(3));
        Assert.That(store.Local().Get("k"), Is.Null);

        static TimeSpan CountedByLeader(int seconds) =>
            TimeSpan.FromTicks(ClusterTime.AtLeast(seconds * TimeSpan.TicksPerSecond));
    }

    [Test]
    [Needs(Need.OwnStore)]
    public async Task A_later_put_does_not_get_a_lease_that_ends_too_early()
    {
        await using LoomStore store = ImmediateNode.OpenStore(out ImmediateNode node);
        await store.PutAsync("first", 1, Day);
        await store.PassAsync(node, Day / 2);
        await store.PutAsync("second", 1, Day);
        await store.PutAsync("short", 1, Day / 4);

        await store.PassAsync(node, Day * 0.26);
        Assert.That(store.RawKeys(), Is.EqualTo(new[] { "first", "second" }));
        await store.PassAsync(node, Day * 0.74);
        Assert.That(store.RawKeys(), Is.EqualTo(new[] { "second" }));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task Puts_share_leases_of_bounded_size()
    {
        ILoomStore store = SuiteStore.Open();
        for (int i = 0; i <= SharedLeases.MaxPuts; i++)
        {
            await store.PutAsync($"same/{i}", i, Day);
        }

        Assert.That((await store.Leases.ListAsync()).Ids, Has.Count.EqualTo(2));

        // Falling times are the worst case: each is a little too short for the lease before it.
        for (int i = 0; i < 500; i++)
        {
            await store.PutAsync($"falling/{i}", i, Day * (20 - (i / 50.0)));
        }

        Assert.That((await store.Leases.ListAsync()).Ids, Has.Count.AtMost(2 + 75));
    }

    [Test]
    [Needs(Need.OwnStore)]
    public async Task A_user_updates_its_record_whatever_else_was_put_with_the_same_time([Values] bool inMap)
    {
        await using LoomStore store = ImmediateNode.OpenStore(out ImmediateNode node);
        await store.Auth.AddUserAsync("root", null);
        await store.Auth.GrantRoleAsync("root", "root");
        await store.Auth.AddUserAsync("ann", null);
        await store.Auth.AddRoleAsync("own");
        await store.Auth.GrantPermissionAsync("own", new(PermissionKind.ReadWrite, KeyRange.Prefix("own/")));
        await store.Auth.GrantRoleAsync("ann", "own");
        await store.Auth.EnableAsync();
        await using ILoomStore ann = store.As(LoomIdentity.FromUser("ann"));
        await store.PutAsync("secret", 1, Day);
        await new LoomMap<int, int>(store, "secrets").PutAsync(1, 1, Day);

        if (inMap)
        {
            await Own(store).PutAsync(1, 1, Day);
            Assert.That(await Own(ann).UpdateAsync(1, n => n + 1), Is.EqualTo(2));
        }
        else
        {
            await store.PutAsync("own/n", 1, Day);
            Assert.That(await ann.IncrementAsync("own/n", 1), Is.EqualTo(2));
        }

        await store.PassAsync(node, Day * 2);
        Assert.That(store.RawKeys(), Is.Empty, "the update has kept the time");

        static LoomMap<int, int> Own(ILoomStore user)
        {
            LoomMap<int, int> map = new(user, "own");
            map.AddIndex("value", n => n);
            return map;
        }
    }

    [Test]
    [Needs(Need.OwnStore)]
    public async Task A_lease_that_was_revoked_or_never_confirmed_is_not_used_again()
    {
        await using LoomStore store = ImmediateNode.OpenStore(out ImmediateNode node);
        node.LostResponse = () => Unknown;
        Assert.That(async () => await store.PutAsync("a", 1, Day), Refused(LoomErrorCode.DeadlineExceeded));
        node.LostResponse = null;
        await store.PutAsync("a", 1, Day);
        await store.Leases.RevokeAsync(store.Get("a"u8.ToArray())!.Lease);

        await store.PutAsync("b", 1, Day);
        Assert.That(store.RawKeys(), Is.EqualTo(new[] { "b" }));
    }
}
