using System.Net;
using Loom.TestSupport;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using NUnit.Framework;
using Orleans.Configuration;
using Orleans.Storage;

namespace Loom.Packages.Tests.Silos;

/// <summary>Goal: the table and the storage keep the contracts of Orleans' interfaces. Method: a host whose store is open, and whose silo is not started.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class ProviderTests
{
    private static readonly DateTime Noon = new(2031, 3, 4, 12, 0, 0, DateTimeKind.Utc);

    private readonly string directory = Directory.CreateTempSubdirectory("loom-orleans-").FullName;
    private LoomStore store = null!;
    private IHost host = null!;

    private IMembershipTable Table => host.Services.GetRequiredService<IMembershipTable>();

    private IGrainStorage Storage => host.Services.GetRequiredKeyedService<IGrainStorage>("Default");

    [SetUp]
    public async Task OpenAsync()
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { EnvironmentName = "Development" });
        builder.Configuration.AddInMemoryCollection([new("Loom:DataDirectory", directory)]);
        store = await LoomStore.OpenAsync(new LoomOptions { DataDirectory = directory, RequestTimeout = Wait.Timeout });
        builder.Services.AddSingleton<ILoomStore>(store);

        // sample
        builder.Services.AddLoom(builder.Configuration.GetSection("Loom"));
        builder.UseOrleans(silo => silo.UseLoomClustering().AddLoomGrainStorageAsDefault().UseLoomReminderService());
        // end

        builder.Services.Configure<ClusterOptions>(options =>
            (options.ServiceId, options.ClusterId) = ("shop", "blue")
        );
        host = builder.Build();
    }

    [TearDown]
    public async Task CloseAsync()
    {
        host.Dispose();
        await store.DisposeAsync();
        Directory.Delete(directory, recursive: true);
    }

    [Test]
    public async Task A_row_is_read_as_it_was_written()
    {
        MembershipEntry entry = Silo(1, SiloStatus.Active);
        entry.AddSuspector(Silo(2, SiloStatus.Active).SiloAddress, Noon.AddTicks(1));
        await Table.InitializeMembershipTableAsync(true);
        Assert.That((await Table.ReadRowAsync(entry.SiloAddress)).Members, Is.Empty);

        await InsertAsync(entry);
        await InsertAsync(Silo(11, SiloStatus.Joining));

        MembershipTableData read = await Table.ReadRowAsync(entry.SiloAddress);
        Assert.That(read.Version.Version, Is.EqualTo(2));
        Assert.That(read.Members.Single().Item1.ToFullString(), Is.EqualTo(entry.ToFullString()));
        Assert.That(read.Members.Single().Item1.SuspectTimes, Is.EqualTo(entry.SuspectTimes));
    }

    [Test]
    public async Task A_change_needs_the_present_version_and_the_present_row()
    {
        TableVersion first = (await Table.ReadAllAsync()).Version.Next();
        bool[] won = await Task.WhenAll(
            Enumerable.Range(1, 8).Select(i => Table.InsertRowAsync(Silo(i, SiloStatus.Joining), first))
        );
        Assert.That(won.Count(one => one), Is.EqualTo(1));
        MembershipTableData table = await Table.ReadAllAsync();
        (MembershipEntry row, string tag) = table.Members.Single();

        Assert.That(await Table.InsertRowAsync(row, table.Version.Next()), Is.False, "it exists");
        Assert.That(await Table.UpdateRowAsync(row, tag, first), Is.False, "an old version");
        Assert.That(await Table.UpdateRowAsync(row, "999", table.Version.Next()), Is.False, "another row tag");
        Assert.That(
            await Table.UpdateRowAsync(Silo(99, SiloStatus.Dead), "0", table.Version.Next()),
            Is.False,
            "no such row"
        );
        Assert.That((await Table.ReadAllAsync()).Version, Is.EqualTo(table.Version));
        Assert.That(await Table.UpdateRowAsync(row, tag, table.Version.Next()), Is.True);
    }

    [Test]
    public async Task A_heartbeat_changes_only_its_time_and_survives_an_update_from_before_it()
    {
        await InsertAsync(Silo(1, SiloStatus.Active));
        MembershipTableData table = await Table.ReadAllAsync();
        (MembershipEntry row, string tag) = table.Members.Single();

        await Table.UpdateIAmAliveAsync(
            new MembershipEntry { SiloAddress = row.SiloAddress, IAmAliveTime = Noon.AddHours(1) }
        );
        row.Status = SiloStatus.Stopping;

        Assert.That(await Table.UpdateRowAsync(row, tag, table.Version.Next()), Is.True);
        MembershipEntry read = (await Table.ReadAllAsync()).Members.Single().Item1;
        Assert.That(
            (read.Status, read.IAmAliveTime, read.SiloName),
            Is.EqualTo((SiloStatus.Stopping, Noon.AddHours(1), "silo1"))
        );
    }

    [Test]
    public async Task Cleaning_takes_only_silos_that_died_long_ago_and_deleting_only_one_cluster()
    {
        MembershipEntry old = Silo(1, SiloStatus.Dead);
        MembershipEntry justDeclared = Silo(2, SiloStatus.Dead);
        justDeclared.AddSuspector(old.SiloAddress, Noon.AddDays(2));
        await InsertAsync(old);
        await InsertAsync(justDeclared);
        await InsertAsync(Silo(3, SiloStatus.Active));
        await Table.UpdateIAmAliveAsync(old);

        await Table.CleanupDefunctSiloEntriesAsync(Noon.AddDays(1));
        await Table.UpdateIAmAliveAsync(old);
        await Table.DeleteMembershipTableEntriesAsync("blu");

        Assert.That(
            (await Table.ReadAllAsync()).Members.Select(row => row.Item1.SiloName),
            Is.EquivalentTo(new[] { "silo2", "silo3" })
        );
        Assert.That(store.Status.KeyCount, Is.EqualTo(3), "two rows and the version");
        await Table.DeleteMembershipTableEntriesAsync("blue");
        Assert.That(store.Status.KeyCount, Is.Zero);
    }

    [Test]
    public async Task A_second_activation_can_neither_write_nor_clear_what_it_has_not_read()
    {
        GrainId id = GrainId.Create("counter", "a");
        GrainState<CounterState> one = await ReadAsync(id, "count");
        GrainState<CounterState> other = await ReadAsync(id, "count");
        Assert.That((one.RecordExists, one.ETag, one.State!.Count), Is.EqualTo((false, (string?)null, 0)));

        one.State.Count = 1;
        await Storage.WriteStateAsync("count", id, one);
        await Assert.ThatAsync(
            () => Storage.WriteStateAsync("count", id, other),
            Throws.InstanceOf<InconsistentStateException>().With.Property("StoredEtag").EqualTo(one.ETag)
        );
        other = await ReadAsync(id, "count");
        one.State.Count = 2;
        await Storage.WriteStateAsync("count", id, one);
        await Assert.ThatAsync(
            () => Storage.ClearStateAsync("count", id, other),
            Throws.InstanceOf<InconsistentStateException>()
        );
        Assert.That((await ReadAsync(id, "count")).State!.Count, Is.EqualTo(2));

        await Storage.ClearStateAsync("count", id, one);
        Assert.That(
            (one.RecordExists, one.ETag, one.State.Count, store.Status.KeyCount),
            Is.EqualTo((false, (string?)null, 0, 0))
        );
        await Assert.ThatAsync(
            () => Storage.WriteStateAsync("count", id, other),
            Throws.InstanceOf<InconsistentStateException>()
        );
    }

    [Test]
    public async Task Grains_and_states_with_similar_names_have_different_keys()
    {
        GrainType type = GrainType.Create("counter");
        (GrainId Id, string State)[] all =
        [
            (GrainId.Create("counter", "a/b"), "c"),
            (GrainId.Create("counter", "a"), "b/c"),
            (GrainId.Create("counter", "a%2Fb"), "c"),
            (GrainId.Create(type, new IdSpan([0xFE])), "c"),
            (GrainId.Create(type, new IdSpan([0xFF])), "c"),
        ];

        foreach ((GrainId id, string state) in all)
        {
            await Storage.WriteStateAsync(state, id, new GrainState<CounterState>(new()));
        }

        Assert.That(store.Status.KeyCount, Is.EqualTo(all.Length));
        Assert.That(
            store.Get("orleans/shop/grains/Default/counter/a%2Fb/c"u8.ToArray()),
            Is.Not.Null,
            "stored data depends on this layout"
        );
    }

    private static MembershipEntry Silo(int number, SiloStatus status) =>
        new()
        {
            SiloAddress = SiloAddress.New(IPAddress.IPv6Loopback, 11111, number),
            Status = status,
            SiloName = $"silo{number}",
            HostName = "host",
            ProxyPort = 30000,
            RoleName = "role",
            UpdateZone = 4,
            FaultZone = 5,
            StartTime = Noon.AddHours(-1),
            IAmAliveTime = Noon,
        };

    private async Task InsertAsync(MembershipEntry entry) =>
        Assert.That(await Table.InsertRowAsync(entry, (await Table.ReadAllAsync()).Version.Next()), Is.True);

    private async Task<GrainState<CounterState>> ReadAsync(GrainId id, string name)
    {
        GrainState<CounterState> state = new();
        await Storage.ReadStateAsync(name, id, state);
        return state;
    }
}
