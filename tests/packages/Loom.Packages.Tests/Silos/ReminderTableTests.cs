using System.Text;
using Loom.Testing;
using Loom.TestSupport;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using NUnit.Framework;
using Orleans.Configuration;

namespace Loom.Packages.Tests.Silos;

/// <summary>Goal: the table keeps the contract of <see cref="IReminderTable"/>. Method: a cluster in memory, and silos that are not started.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class ReminderTableTests
{
    private static readonly GrainId Alice = GrainId.Create("user", "alice");

    private readonly List<IHost> hosts = [];
    private LoomTestCluster cluster = null!;
    private IReminderTable table = null!;

    private LoomStore Store => cluster["east"];

    [SetUp]
    public void Open()
    {
        cluster = new LoomTestCluster();
        table = TableOn(Store);
    }

    [TearDown]
    public async Task CloseAsync()
    {
        hosts.ForEach(host => host.Dispose());
        await cluster.DisposeAsync();
    }

    [Test]
    public async Task Each_upsert_gives_a_new_tag_and_only_the_last_tag_removes_the_reminder()
    {
        ReminderEntry entry = Reminder(Alice, "wake");
        string?[] tags = await Task.WhenAll(Enumerable.Range(0, 5).Select(_ => table.UpsertRow(entry)));
        (entry.ETag, entry.Period) = (tags[0], TimeSpan.FromDays(400));
        entry.ETag = await table.UpsertRow(entry);

        Assert.That(tags.Append(entry.ETag), Is.Unique.And.All.Not.Empty);
        Assert.That(Text((await table.ReadRow(Alice, "wake"))!), Is.EqualTo(Text(entry)));
        foreach (string? wrong in tags.Append("").Append("*"))
        {
            Assert.That(await table.RemoveRow(Alice, "wake", wrong!), Is.False, wrong);
        }

        Assert.That(await table.RemoveRow(Alice, "other", entry.ETag!), Is.False);
        Assert.That(await table.RemoveRow(Alice, "wake", entry.ETag!), Is.True);
        Assert.That(await table.ReadRow(Alice, "wake"), Is.Null);
        Assert.That(await table.RemoveRow(Alice, "wake", entry.ETag!), Is.False, "it is gone");
        Assert.That(await table.RemoveRow(Alice, "wake", ""), Is.False, "no tag, and no reminder");
        await table.UpsertRow(entry);
        Assert.That(await table.RemoveRow(Alice, "wake", entry.ETag!), Is.False, "a new reminder of that name");
    }

    [Test]
    public async Task A_range_of_hashes_leaves_out_its_begin_includes_its_end_and_wraps_around()
    {
        uint[] hashes = [0, 1, 9, 10, 0x10, int.MaxValue, 1u << 31, uint.MaxValue - 1, uint.MaxValue];
        await AddAsync(hashes.Select(hash => Reminder(GrainWith(hash), $"{hash}")));

        foreach ((uint begin, uint end) in hashes.SelectMany(_ => hashes, (begin, end) => (begin, end)))
        {
            IEnumerable<string> expected = hashes
                .Where(hash => begin < end ? hash > begin && hash <= end : hash > begin || hash <= end)
                .Select(hash => $"{hash}");
            Assert.That(
                (await table.ReadRows(begin, end)).Reminders.Select(entry => entry.ReminderName),
                Is.EquivalentTo(expected),
                $"({begin}, {end}]"
            );
        }
    }

    [Test]
    public async Task Grains_and_names_with_any_characters_are_read_as_they_were_written()
    {
        string[] texts = ["a", "a/", "a/b", "a%2Fb", "%", "a+b", "a b", "\0\n\"\\#?", "Zürich 🕰"];
        GrainId[] grains =
        [
            .. texts.Select(text => GrainId.Create("user", text)),
            .. texts.Select(text => GrainId.Create(text, "alice")),
            GrainId.Create(Alice.Type, new IdSpan([0xFE])),
            GrainId.Create(Alice.Type, new IdSpan([0xFF])),
        ];
        ReminderEntry[] all = await AddAsync(grains.SelectMany(_ => texts.Append(""), Reminder));

        Assert.That(Texts(await table.ReadRows(0, 0)), Is.EquivalentTo(all.Select(Text)));
        foreach (GrainId grain in grains)
        {
            ReminderTableData read = await table.ReadRows(grain);
            Assert.That(Texts(read), Is.EquivalentTo(all.Where(entry => entry.GrainId == grain).Select(Text)));
            Assert.That(read.Reminders.Select(entry => entry.GrainId), Is.All.EqualTo(grain));
        }
    }

    [Test]
    public async Task Services_have_their_own_reminders_and_each_host_of_a_service_sees_them()
    {
        IReminderTable other = TableOn(Store, "shop/reminders");
        ReminderEntry[] own = await AddAsync([Reminder(Alice, "wake")]);
        await other.UpsertRow(Reminder(Alice, "wake"));

        Assert.That(Texts(await TableOn(cluster["west"]).ReadRows(0, 0)), Is.EqualTo(own.Select(Text)));
        await table.TestOnlyClearTable();
        Assert.That((await table.ReadRows(0, 0)).Reminders, Is.Empty);
        Assert.That((await other.ReadRows(0, 0)).Reminders, Has.Count.EqualTo(1));
    }

    [Test]
    public async Task The_stored_form_of_a_reminder_does_not_change()
    {
        await TableOn(Store, prefix: "own/").UpsertRow(Reminder(GrainWith(0xAB), "a/b"));

        KeyValue? stored = Store.Get("own/shop/reminders/000000AB/user/171/a%2Fb"u8.ToArray());
        Assert.That(
            Encoding.UTF8.GetString(stored!.Value.Span),
            Is.EqualTo("""{"StartAt":"2031-03-04T12:00:00.0000001Z","Period":"00:01:30"}""")
        );
        Assert.That(() => TableOn(Store, prefix: ""), Throws.InstanceOf<OptionsValidationException>());
    }

    [Test]
    public async Task All_pages_show_one_revision_and_a_compaction_makes_the_read_begin_again([Values] bool compacts)
    {
        ReminderEntry[] all = await AddAsync(
            Enumerable.Range(0, 1100).Select(i => Reminder(GrainWith((uint)i), "wake"))
        );
        ObservedStore observed = new((ILoomReplica)Store);
        int pages = 0;
        observed.BeforePage = async () =>
        {
            if (++pages == 2)
            {
                // One is in the first range, behind its first page. The other is in the second range.
                await table.RemoveRow(all[1020].GrainId, "wake", all[1020].ETag!);
                await table.RemoveRow(all[1090].GrainId, "wake", all[1090].ETag!);
                if (compacts)
                {
                    await Store.Maintenance.CompactAsync(await Store.ReadBarrierAsync());
                }
            }
        };

        ReminderTableData read = await TableOn(observed).ReadRows(1050, 1050);

        Assert.That(pages, Is.EqualTo(compacts ? 5 : 3));
        Assert.That(
            read.Reminders.Select(entry => entry.ETag),
            Is.EqualTo(all.Where((_, i) => !compacts || i is not (1020 or 1090)).Select(entry => entry.ETag))
        );
    }

    [Test]
    public async Task A_member_that_is_cut_off_reports_an_unknown_outcome_serves_no_stale_read_and_delays_the_start()
    {
        cluster.CutDuringNextWrite("east");

        await Assert.ThatAsync(
            () => table.UpsertRow(Reminder(Alice, "wake")),
            Throws.InstanceOf<LoomException>().With.Property("Outcome").EqualTo(WriteOutcome.Unknown)
        );
        Func<Task>[] reads =
        [
            () => table.ReadRow(Alice, "wake"),
            () => table.ReadRows(Alice),
            () => table.ReadRows(0, 0),
        ];
        foreach (Func<Task> read in reads)
        {
            await Assert.ThatAsync(
                read,
                Throws.InstanceOf<LoomException>().With.Property("Code").EqualTo(LoomErrorCode.NoQuorum)
            );
        }

        Task start = table.StartAsync(CancellationToken.None);
        Assert.That(start.IsCompleted, Is.False);
        cluster.Heal();
        await start.WaitAsync(TestSupport.Wait.Timeout);
        ReminderEntry applied = (await table.ReadRows(Alice)).Reminders.Single();
        Assert.That(await table.RemoveRow(Alice, "wake", applied.ETag!), Is.True);
    }

    private static ReminderEntry Reminder(GrainId grain, string name) =>
        new()
        {
            GrainId = grain,
            ReminderName = name,
            StartAt = new DateTime(2031, 3, 4, 12, 0, 0, DateTimeKind.Utc).AddTicks(1),
            Period = TimeSpan.FromSeconds(90),
        };

    /// <summary>The hash of a grain is a part for its type plus the hash of its key, which the test chooses.</summary>
    private static GrainId GrainWith(uint hash)
    {
        byte[] key = Encoding.UTF8.GetBytes($"{hash}");
        uint ofType = GrainId.Create(Alice.Type, IdSpan.UnsafeCreate(key, 0)).GetUniformHashCode();
        GrainId grain = GrainId.Create(Alice.Type, IdSpan.UnsafeCreate(key, unchecked((int)(hash - ofType))));
        Assert.That(grain.GetUniformHashCode(), Is.EqualTo(hash));
        return grain;
    }

    private static string Text(ReminderEntry entry) =>
        $"{entry.GrainId.GetUniformHashCode()} {entry.GrainId} {entry.ReminderName} {entry.StartAt:O} {entry.Period} {entry.ETag}";

    private static IEnumerable<string> Texts(ReminderTableData data) => data.Reminders.Select(Text);

    private async Task<ReminderEntry[]> AddAsync(IEnumerable<ReminderEntry> entries)
    {
        ReminderEntry[] all = [.. entries];
        foreach (ReminderEntry[] some in all.Chunk(100))
        {
            await Task.WhenAll(some.Select(async entry => entry.ETag = await table.UpsertRow(entry)));
        }

        return all;
    }

    /// <summary>Each host has another cluster id, and finds its store by a name.</summary>
    private IReminderTable TableOn(ILoomStore store, string service = "shop", string prefix = "orleans/")
    {
        string clusterId = $"cluster{hosts.Count}";
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddKeyedSingleton("named", store);
        builder.UseOrleans(silo =>
            silo.UseLoomReminderService(options => (options.StoreName, options.Prefix) = ("named", prefix))
                .Configure<ClusterOptions>(options => (options.ServiceId, options.ClusterId) = (service, clusterId))
        );
        hosts.Add(builder.Build());
        return hosts[^1].Services.GetRequiredService<IReminderTable>();
    }

    /// <summary>Passes each call on to a real store, and lets the test act before each page.</summary>
    private sealed class ObservedStore(ILoomReplica inner) : ForwardingStore(inner)
    {
        public Func<Task> BeforePage { get; set; } = null!;

        public override async ValueTask<RangeResult> RangeAsync(
            RangeQuery query,
            ReadConsistency consistency,
            CancellationToken cancellationToken = default
        )
        {
            await BeforePage();
            return await base.RangeAsync(query, consistency, cancellationToken);
        }
    }
}
