using Loom.Core.Records;
using Loom.Testing;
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

        await store.PassAsync(node, TimeSpan.FromSeconds(3));
        Assert.That(
            await map.OrderBy(user => user.Age).KeysByIndexAsync("age"),
            Is.EqualTo(new[] { 2 }),
            "put again without a time to live"
        );
        await map.DeleteAsync(2);
        Assert.That(store.RawKeys(), Is.Empty);
    }

    // The test store's leases have no margin for clocks. So it first loses an outage, which only the date shows.
    [Test]
    [Needs(Need.OwnStore)]
    public async Task A_value_expires_at_most_3_seconds_late([Values(60, 86_400)] int seconds, [Range(0, 3)] int way)
    {
        await using LoomTestCluster test = new();
        LoomStore store = test[test.Datacenters[0]];
        TimeSpan asked = TimeSpan.FromSeconds(seconds);
        TimeSpan outage = asked / 2;

        // This way finds a known lease with the longest time that it may share.
        await store.PutAsync("other", 1, way == 2 ? asked + TimeSpan.FromSeconds(0.9) : 9 * Day);
        await (
            way switch
            {
                1 => store.CommitAsync(t => t.Put("k", 1, asked)),
                3 => store.PutAsync("k", "1", (await store.Leases.GrantAsync(asked)).Id),
                _ => (Task)store.PutAsync("k", 1, asked),
            }
        );

        test.Cut(test.Datacenters[1]);
        test.Cut(test.Datacenters[2]);
        await test.AdvanceAsync(outage);
        test.Heal();
        await test.AdvanceAsync(asked - outage - TimeSpan.FromMilliseconds(1));
        Assert.That(store.Get("k"), Is.Not.Null);
        await test.AdvanceAsync(TimeSpan.FromSeconds(2.5));
        Assert.That(store.Get("k"), Is.Null);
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
        long start = store.Time.GetTimestamp();
        for (int i = 0; i <= SharedLeases.MaxPuts; i++)
        {
            await store.PutAsync($"same/{i}", i, Day);
        }

        // A lease serves the puts of one second. The test store's clock stands still, so there the count is exact.
        int seconds = (int)Math.Ceiling(store.Time.GetElapsedTime(start).TotalSeconds);
        Assert.That((await store.Leases.ListAsync()).Ids, Has.Count.InRange(2, 2 + seconds));
        RangeResult stored = await store.RangeAsync(new RangeQuery(KeyRange.Prefix("same/")));
        Assert.That(stored.KeyValues, Has.Count.EqualTo(SharedLeases.MaxPuts + 1));
        Assert.That(
            stored.KeyValues.CountBy(pair => pair.Lease).Max(one => one.Value),
            Is.AtMost(SharedLeases.MaxPuts)
        );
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
