using System.Buffers;
using System.Text;
using Loom.Packages.Tests.Support;
using Loom.TestSupport;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using NUnit.Framework;

namespace Loom.Packages.Tests.Caching;

/// <summary>Goal: entries live exactly as long as asked, and cost little. Method: a real store, and a clock that the test moves.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class DistributedCacheTests
{
    // The secret of the leases is the last key under the prefix.
    private const int SecretKeys = 1;

    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);
    private static readonly TimeSpan Tick = TimeSpan.FromTicks(1);

    private readonly SetClock clock = new();
    private ClusterLayout layout = null!;
    private IHost host = null!;

    private IDistributedCache Cache => host.Services.GetRequiredService<IDistributedCache>();

    private ILoomReplica Store => host.Services.GetRequiredKeyedService<ILoomReplica>("side");

    [SetUp]
    public async Task StartAsync()
    {
        layout = new ClusterLayout(["solo"]);
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { EnvironmentName = "Development" });
        builder.Services.AddSingleton<TimeProvider>(clock).AddDistributedMemoryCache();
        builder
            .Services.AddKeyedLoom("side", options => WebServers.Configure(options, layout, "solo"))
            .AddDistributedCache("cache/");
        host = builder.Build();
        await host.StartAsync();
    }

    [TearDown]
    public async Task StopAsync()
    {
        await host.StopAsync();
        host.Dispose();
        layout.Dispose();
    }

    [TestCase("a", "value")]
    [TestCase("", "")]
    [TestCase("größe/\u0001 😀", "x")]
    public void An_entry_is_set_read_and_removed_by_the_blocking_calls(string key, string value)
    {
        Assert.That(Cache.Get(key), Is.Null);
        Cache.Refresh(key);
        Cache.SetString(key, value);

        Assert.That(Cache.GetString(key), Is.EqualTo(value));
        Assert.That(
            Store.Get(Encoding.UTF8.GetBytes("cache/" + key))!.Lease,
            Is.EqualTo(LeaseId.None),
            "it has no lifetime"
        );
        Cache.Remove(key);
        Assert.That(Cache.Get(key), Is.Null);
    }

    [Test]
    public async Task Buffers_are_read_and_written_and_callers_share_no_bytes_with_the_store()
    {
        IBufferDistributedCache cache = host.Services.GetRequiredService<IBufferDistributedCache>();
        ArrayBufferWriter<byte> read = new();
        Assert.That(await cache.TryGetAsync("a", read), Is.False);

        await cache.SetAsync("a", new ReadOnlySequence<byte>([0, 1, 2, 3], 1, 2), new());
        (await Cache.GetAsync("a"))![0] = 9;

        Assert.That(cache.TryGet("a", read), Is.True);
        Assert.That(read.WrittenSpan.ToArray(), Is.EqualTo(new byte[] { 1, 2 }));
    }

    [Test]
    public async Task An_entry_ends_at_the_earlier_of_its_two_absolute_limits()
    {
        await Cache.SetStringAsync(
            "a",
            "1",
            options: new() { AbsoluteExpiration = clock.GetUtcNow() + Hour, AbsoluteExpirationRelativeToNow = 2 * Hour }
        );
        await Cache.SetStringAsync(
            "b",
            "1",
            options: new()
            {
                AbsoluteExpiration = clock.GetUtcNow() + (2 * Hour),
                AbsoluteExpirationRelativeToNow = Hour,
            }
        );

        clock.Advance(Hour - Tick);
        Assert.That((Cache.GetString("a"), Cache.GetString("b")), Is.EqualTo(("1", "1")));
        clock.Advance(Tick);
        Assert.That(Cache.Get("a") ?? Cache.Get("b"), Is.Null);
    }

    [Test]
    public async Task An_entry_that_is_set_again_takes_its_new_lifetime()
    {
        await Cache.SetStringAsync("longer", "old", For(Hour));
        await Cache.SetStringAsync("shorter", "old", options: new() { SlidingExpiration = 9 * Hour });
        await Cache.SetStringAsync("endless", "old", For(Hour));
        long first = (Store.Get("cache/longer"u8.ToArray())!.Lease).Number;
        await Cache.SetStringAsync("longer", "new", For(9 * Hour));
        await Cache.SetStringAsync("shorter", "new", For(Hour));
        await Cache.SetStringAsync("endless", "new");

        clock.Advance(2 * Hour);
        Assert.That(Cache.Get("shorter"), Is.Null);
        await Store.Leases.RevokeAsync(new LeaseId(first));

        Assert.That((Cache.GetString("longer"), Cache.GetString("endless")), Is.EqualTo(("new", "new")));
    }

    [Test]
    public async Task Reads_extend_a_sliding_entry_but_not_beyond_its_absolute_limit()
    {
        await Cache.SetStringAsync(
            "used",
            "1",
            options: new() { SlidingExpiration = Hour, AbsoluteExpirationRelativeToNow = 3 * Hour }
        );
        await Cache.SetStringAsync("idle", "1", options: new() { SlidingExpiration = Hour });

        clock.Advance(Hour - Tick);
        await Cache.RefreshAsync("used");
        clock.Advance(Hour - Tick);
        Assert.That(Cache.GetString("used"), Is.EqualTo("1"));
        await Cache.RefreshAsync("idle");
        Assert.That(Cache.Get("idle"), Is.Null, "a refresh does not bring it back");
        clock.Advance(Hour - Tick);
        Assert.That(Cache.GetString("used"), Is.EqualTo("1"));
        clock.Advance(3 * Tick);
        Assert.That(Cache.Get("used"), Is.Null);
    }

    [Test]
    public async Task Frequent_reads_of_a_sliding_entry_seldom_write_and_the_last_one_counts()
    {
        await Cache.SetStringAsync("a", "1", options: new() { SlidingExpiration = Hour });
        long before = Store.Status.Revision.Number;
        for (int read = 0; read < 70; read++)
        {
            clock.Advance(TimeSpan.FromMilliseconds(100));
            await Cache.GetAsync("a");
        }

        Assert.That(Store.Status.Revision.Number - before, Is.EqualTo(3), "one write in two seconds");
        clock.Advance(Hour - Tick);
        Assert.That(Cache.GetString("a"), Is.EqualTo("1"));
        clock.Advance(Hour + TimeSpan.FromSeconds(3));
        Assert.That(Cache.GetString("a"), Is.Null);
    }

    [Test]
    public async Task An_extension_does_not_undo_a_removal_or_a_newer_value()
    {
        foreach (string? newer in (string?[])[null, "new"])
        {
            await Cache.SetStringAsync("a", "old", options: new() { SlidingExpiration = Hour });
            clock.Advance(Hour / 2);

            // A read asks the clock after it has found the entry, and before it extends it.
            clock.BeforeNextTick = newer is null ? () => Cache.Remove("a") : () => Cache.SetString("a", newer);
            Assert.That(await Cache.GetStringAsync("a"), Is.EqualTo("old"));

            Assert.That(Cache.GetString("a"), Is.EqualTo(newer));
        }
    }

    [Test]
    public async Task Each_entry_is_one_write_and_a_busy_slot_spreads_over_leases()
    {
        await Task.WhenAll(
            Enumerable
                .Range(0, 5)
                .Select(async caller =>
                {
                    for (int i = 0; i < 500; i++)
                    {
                        await Cache.SetStringAsync($"{caller}/{i}", "1", For(Hour));
                    }
                })
        );

        Assert.That(Store.Status.Revision.Number, Is.EqualTo(1 + SecretKeys + 2500));
        Assert.That(
            Store
                .Range(new RangeQuery(KeyRange.All))
                .KeyValues.SkipLast(SecretKeys)
                .CountBy(pair => pair.Lease)
                .Select(lease => lease.Value),
            Is.EquivalentTo(new[] { 1000, 1000, 500 })
        );
    }

    [Test]
    public async Task Entries_of_many_lifetimes_share_few_leases_which_outlast_them_by_an_eighth_at_most()
    {
        TimeSpan[] lifetimes = [.. Enumerable.Range(0, 1000).Select(i => Hour * Math.Pow(1.005, i))];
        await Task.WhenAll(lifetimes.Select((lifetime, i) => Cache.SetStringAsync($"{i}", "1", For(lifetime))));

        Assert.That((await Store.Leases.ListAsync()).Ids, Has.Count.LessThan(80));
        for (int i = 0; i < lifetimes.Length; i++)
        {
            LeaseState lease = await Store.Leases.GetAsync(Store.Get(Encoding.UTF8.GetBytes($"cache/{i}"))!.Lease);
            Assert.That(lease.TimeToLive, Is.InRange(lifetimes[i], lifetimes[i] * 1.125));
        }
    }

    [Test]
    [Category(Tier.Full)]
    public async Task An_expired_entry_leaves_the_store_though_no_caller_reads_it()
    {
        await Cache.SetStringAsync("kept", "1");
        await Cache.SetStringAsync("a", "1", For(TimeSpan.FromSeconds(1)));

        await Wait.UntilAsync(() => Store.Status.KeyCount == 1 + SecretKeys);
        Assert.That((await Store.Leases.ListAsync()).Ids, Is.Empty);
        Assert.That(Cache.GetString("kept"), Is.EqualTo("1"));
    }

    /// <summary>Method: learn the id from a cache with the same prefix and clock in another store, and take it.</summary>
    [Test]
    public async Task Another_user_cannot_take_the_id_of_a_lease_first()
    {
        await Cache.SetStringAsync("a", "1", For(Hour));
        LeaseId foreseen = Store.Get("cache/a"u8.ToArray())!.Lease;
        await StopAsync();
        await StartAsync();
        await Store.Leases.GrantAsync(Hour, foreseen);

        await Cache.SetStringAsync("a", "1", For(Hour));
        await Store.Leases.RevokeAsync(foreseen);

        Assert.That(Cache.GetString("a"), Is.EqualTo("1"));
    }

    [Test]
    public async Task A_lease_that_an_operator_has_revoked_is_granted_again()
    {
        await Cache.SetStringAsync("a", "1", For(Hour));
        await Store.Leases.RevokeAsync(Store.Get("cache/a"u8.ToArray())!.Lease);

        await Cache.SetStringAsync("b", "2", For(Hour));

        Assert.That(Cache.GetString("b"), Is.EqualTo("2"));
    }

    [Test]
    public async Task A_store_without_space_still_serves_a_sliding_entry()
    {
        await Cache.SetStringAsync("a", "1", options: new() { SlidingExpiration = Hour });
        await Store.Maintenance.RaiseAlarmAsync(AlarmKind.NoSpace, Store.Status.MemberId);
        clock.Advance(Hour / 2);

        Assert.That(await Cache.GetStringAsync("a"), Is.EqualTo("1"));
        await Assert.ThatAsync(() => Cache.RefreshAsync("a"), Throws.InstanceOf<LoomException>());
    }

    [Test]
    public async Task Bad_input_is_refused_and_the_longest_lifetimes_work()
    {
        Assert.That(
            () => Cache.SetString("a", "1", new() { AbsoluteExpiration = clock.GetUtcNow() }),
            Throws.InstanceOf<ArgumentOutOfRangeException>()
        );
        Assert.That(() => Cache.SetString("\ud800", "1"), Throws.InstanceOf<ArgumentException>());
        Assert.That(
            () => Cache.Set("a", new byte[2 << 20]),
            Throws.InstanceOf<LoomException>().With.Property("Code").EqualTo(LoomErrorCode.RequestTooLarge)
        );
        await Assert.ThatAsync(
            () => Cache.SetStringAsync("a", "1", new CancellationToken(true)),
            Throws.InstanceOf<OperationCanceledException>()
        );
        Assert.That(Store.Status.KeyCount, Is.Zero);

        await Store.PutAsync("cache/foreign"u8.ToArray(), new byte[100]);
        Assert.That(Cache.Get("foreign"), Is.Null);
        await Cache.SetStringAsync(
            "a",
            "1",
            options: new()
            {
                SlidingExpiration = TimeSpan.MaxValue,
                AbsoluteExpirationRelativeToNow = TimeSpan.MaxValue,
            }
        );
        await Cache.SetStringAsync("b", "2", options: new() { AbsoluteExpiration = DateTimeOffset.MaxValue });
        Assert.That((Cache.GetString("a"), Cache.GetString("b")), Is.EqualTo(("1", "2")));
    }

    [Test]
    public async Task Writes_to_a_key_keep_their_order_although_a_set_first_needs_a_lease()
    {
        await Task.WhenAll(Cache.SetStringAsync("removed", "1", For(Hour)), Cache.RemoveAsync("removed"));
        await Task.WhenAll(Cache.SetStringAsync("set", "1", For(Hour * 9)), Cache.SetStringAsync("set", "2"));
        Assert.That((Cache.GetString("removed"), Cache.GetString("set")), Is.EqualTo(((string?)null, "2")));

        await Task.WhenAll(Enumerable.Range(1, 500).Select(i => Cache.SetStringAsync("busy", $"{i}", For(Hour * i))));
        Assert.That(Cache.GetString("busy"), Is.EqualTo("500"));
    }

    [Test]
    public async Task A_removal_holds_when_the_set_behind_it_fails()
    {
        Task[] writes = [Cache.SetStringAsync("a", "1", For(Hour)), Cache.RemoveAsync("a")];
        await Assert.ThatAsync(() => Cache.SetAsync("a", new byte[2 << 20]), Throws.InstanceOf<LoomException>());
        await Task.WhenAll(writes);
        Assert.That(Cache.Get("a"), Is.Null);
    }

    private static DistributedCacheEntryOptions For(TimeSpan lifetime) =>
        new() { AbsoluteExpirationRelativeToNow = lifetime };
}
