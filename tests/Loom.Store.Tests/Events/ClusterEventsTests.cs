using Loom.TestSupport;
using Microsoft.Extensions.Logging;
using NUnit.Framework;

namespace Loom.Store.Tests.Events;

/// <summary>The events of real stores.</summary>
internal sealed class ClusterEventsTests
{
    private string root = "";

    private string JournalPath => Path.Combine(root, "events", "journal");

    [SetUp]
    public void CreateRoot() => root = Directory.CreateTempSubdirectory("loom-events-").FullName;

    [TearDown]
    public void DeleteRoot() => Directory.Delete(root, recursive: true);

    [Test]
    public async Task Events_survive_a_restart_and_damage_costs_only_its_own_event()
    {
        await (await OpenAsync()).DisposeAsync();
        byte[] bytes = await File.ReadAllBytesAsync(JournalPath);
        bytes[100] ^= 1;
        await File.WriteAllBytesAsync(JournalPath, bytes);

        await using LoomStore store = await OpenAsync();
        IReadOnlyList<LoomEvent> events = await store.Diagnostics.GetEventsAsync(default);

        string[] names = [.. events.Select(e => e.Name)];
        Assert.That(
            names,
            Does.Contain("ClusterFormed").And.Contain("LeaderElected").And.Not.Contain("StopNotRecorded")
        );
        Assert.That(
            names.Count(name => name == "MemberStarted"),
            Is.EqualTo(1),
            "the first start was in the damaged slot"
        );
        Assert.That(await store.Diagnostics.GetEventsAsync(events[^1].Time.AddHours(1)), Is.Empty);
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_member_works_without_its_file_and_saves_its_events_when_it_can()
    {
        Directory.CreateDirectory(JournalPath);
        await using (LoomStore store = await OpenAsync())
        {
            await store.PutAsync("a"u8.ToArray(), "1"u8.ToArray());
            await UntilAsync(store, e => e.Name == "JournalNotKept");
            Directory.Delete(JournalPath);
            await Wait.UntilAsync(() => File.Exists(JournalPath) && new FileInfo(JournalPath).Length >= 1024);
        }

        await using LoomStore again = await OpenAsync();
        Assert.That(
            (await again.Diagnostics.GetEventsAsync(default)).Count(e => e.Name == "MemberStarted"),
            Is.EqualTo(2)
        );
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task Only_root_reads_events()
    {
        await using LoomStore store = await OpenAsync();
        await Users.EnableAsync(store);

        Assert.That(await store.As(LoomIdentity.FromUser("root")).Diagnostics.GetEventsAsync(default), Is.Not.Empty);
        Assert.That(
            async () => await store.As(LoomIdentity.FromUser("ann")).Diagnostics.GetEventsAsync(default),
            Throws.InstanceOf<LoomException>().With.Property("Code").EqualTo(LoomErrorCode.PermissionDenied)
        );
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task One_member_tells_what_all_saw_of_a_loss_a_return_and_a_change_of_members()
    {
        RecordedLog errors = new(LogLevel.Error);
        await using InProcessCluster<LoomStore> cluster = await StoreKind.StartThreeAsync(options =>
            options.LoggerFactory = options.Name == "m0" ? errors : null
        );
        await UntilAsync(cluster[0], e => e is { Name: "LeaderElected", Member: "m1", Datacenter: "dc1" });

        // The journal of m1 must have seen m2 connected. Its next look comes with a change that it reports.
        await Wait.UntilAsync(() => cluster[1].Status.Raft.Peers.All(peer => peer.Connected));
        LoomMember added = await cluster[0]
            .Cluster.AddMemberAsync("m3", ["http://127.0.0.1:1"], "dc3", MemberRole.Learner);
        await UntilAsync(cluster[0], e => e is { Name: "MemberAdded", Member: "m1" } && e.Text.Contains("m3 in dc3"));
        await cluster[0].Cluster.RemoveMemberAsync(added.Id);
        await UntilAsync(cluster[0], e => e is { Name: "MemberRemoved", Member: "m1" });
        await UntilAsync(cluster[1], e => e is { Name: "MemberChangeAsked", Member: "m0" });

        await cluster.StopAsync(2);
        await UntilAsync(cluster[0], e => e is { Name: "MemberLost", Member: "m1" } && e.Text.Contains("m2 in dc2"));
        Assert.That(await cluster[0].Diagnostics.GetEventsAsync(default), Has.None.Property("Member").EqualTo("m2"));

        await cluster.StartAsync(2);
        await UntilAsync(cluster[0], e => e is { Name: "MemberBack", Member: "m1" });
        await UntilAsync(cluster[0], e => e is { Name: "LeaderElected", Member: "m2" });
        Assert.That(await cluster[0].Diagnostics.GetEventsAsync(default), Is.Ordered.By("Time"));

        await cluster.StopAsync(1);
        await cluster.StopAsync(2);
        await UntilAsync(cluster[0], e => e is { Name: "QuorumLost", Member: "m0" });
        await Wait.UntilAsync(() => errors.Lines.Any(line => line.Contains("hears no leader with a quorum")));
    }

    private static async Task UntilAsync(LoomStore store, Func<LoomEvent, bool> wanted) =>
        await Wait.UntilAsync(
            async () => await store.Diagnostics.GetEventsAsync(default),
            events => events.Any(wanted),
            events => string.Join('\n', events)
        );

    private Task<LoomStore> OpenAsync() => LoomStore.OpenAsync(new() { DataDirectory = root, PasswordCost = 4 });
}
