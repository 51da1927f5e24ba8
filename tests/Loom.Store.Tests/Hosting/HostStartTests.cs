using Loom.Raft;
using Loom.Store.Apply;
using Loom.Store.Mvcc;
using Loom.Store.Replica;
using Loom.Testing.Storage;
using Loom.TestSupport;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using NUnit.Framework;

namespace Loom.Store.Tests.Hosting;

/// <summary>When a host is ready: not before it has the directory, and not before it has the data.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class HostStartTests
{
    private readonly string root = Directory.CreateTempSubdirectory("loom-host-start-").FullName;
    private readonly WarningLines log = new();

    [TearDown]
    public void DeleteRoot()
    {
        log.Dispose();
        Directory.Delete(root, recursive: true);
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_second_host_on_a_directory_starts_and_is_ready_when_the_first_has_stopped()
    {
        await using LoomStore old = await LoomStore.OpenAsync(new LoomOptions { DataDirectory = root });
        await old.PutAsync("k"u8.ToArray(), "v"u8.ToArray());
        using IHost host = Build(
            _ => { },
            loom => loom.AddJobSchedule("queue", "daily", "0 0 * * *", 1, new() { Kind = "tick" })
        );
        await host.StartAsync();
        HealthReport health = await CheckAsync(host);
        Assert.That(health.Entries["loom-live"].Status, Is.EqualTo(HealthStatus.Healthy));
        Assert.That(health.Entries["loom-ready"].Status, Is.EqualTo(HealthStatus.Unhealthy));
        Assert.That(health.Entries["loom-ready"].Description, Does.Contain("Another process holds the data directory"));

        await old.DisposeAsync();
        await UntilAsync(host, HealthStatus.Healthy);
        Assert.That(host.Services.GetRequiredService<ILoomReplica>().Get("k"u8.ToArray()), Is.Not.Null);
        await host.StopAsync();
        Assert.That(log.Text, Does.Not.Contain("LOOM1010"), "Loom's own services wait for the store");
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_host_that_does_not_get_its_directory_in_time_ends_with_an_error(
        [Values(0, 200)] int milliseconds
    )
    {
        await using LoomStore old = await LoomStore.OpenAsync(new LoomOptions { DataDirectory = root });
        IHost host = Build(options => options.DirectoryLockTimeout = TimeSpan.FromMilliseconds(milliseconds));
        Assert.That(
            () => host.RunAsync().WaitAsync(TimeSpan.FromSeconds(60)),
            ErrorCode
                .IsThrown(LoomErrorCode.CannotOpen)
                .And.InnerException.Property(nameof(RaftException.IsDirectoryInUse))
                .True
        );
    }

    /// <summary>The service passes the token of the start, which the stop of the host cancels too.</summary>
    [Test]
    public async Task A_service_that_waits_for_a_store_that_cannot_open_fails_the_start_with_the_cause()
    {
        await using LoomStore old = await LoomStore.OpenAsync(new LoomOptions { DataDirectory = root });
        IHost host = Build(
            options => options.DirectoryLockTimeout = TimeSpan.FromMilliseconds(200),
            loom => loom.Services.AddHostedService<Seeder>()
        );
        await Assert.ThatAsync(
            () => host.RunAsync().WaitAsync(Wait.Timeout),
            ErrorCode.IsThrown(LoomErrorCode.CannotOpen)
        );
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_class_that_does_not_fit_ends_a_host_before_it_writes_also_if_its_store_opens_late()
    {
        await using LoomStore old = await LoomStore.OpenAsync(new LoomOptions { DataDirectory = root });
        await old.Map<int, Order>("m").PutAsync(1, new(1));
        using IHost host = Build(_ => { }, loom => loom.AddMap<int, RenamedOrder>("m"));
        await host.StartAsync();
        Task put = host.Services.GetRequiredService<ILoomStore>().PutAsync("seed", "1");

        await old.DisposeAsync();
        await Assert.ThatAsync(
            () => host.WaitForShutdownAsync().WaitAsync(Wait.Timeout),
            ErrorCode.IsThrown(LoomErrorCode.ShapeMismatch)
        );
        await Assert.ThatAsync(() => put, ErrorCode.IsThrown(LoomErrorCode.ShapeMismatch));
        await using LoomStore again = await LoomStore.OpenAsync(new LoomOptions { DataDirectory = root });
        Assert.That(await again.ExistsAsync("seed"), Is.False);
    }

    /// <summary>Locks and transactions remember the history and the identity that they found when they began.</summary>
    [Test]
    public async Task A_store_is_the_same_before_and_after_a_late_opening()
    {
        await using LoomStore old = await LoomStore.OpenAsync(new LoomOptions { DataDirectory = root });
        using IHost host = Build(_ => { });
        await host.StartAsync();
        ILoomStore store = host.Services.GetRequiredService<ILoomStore>();
        object[] before = [store.History, store.Shared];

        await old.DisposeAsync();
        await store.ReadBarrierAsync();
        Assert.That(new[] { store.History, store.Shared }, Is.EqualTo(before));
        await host.StopAsync();
    }

    /// <summary>A replica that catches up knows its leader, and has applied all that it knows to be committed.</summary>
    [Test]
    public async Task A_replica_is_ready_only_while_its_read_barriers_pass()
    {
        LoomStateMachine machine = new(new KeyIndex(), new MemoryRecordStore());
        ImmediateNode node = new(machine);
        bool isBehind = true;
        node.Fault = _ =>
            Volatile.Read(ref isBehind) ? new RaftException(RaftErrorCode.DeadlineExceeded, "behind") : null;
        using IHost host = Build(options => options.TestReplica = new StoreReplica(node, machine, new LoomOptions()));
        await host.StartAsync();
        HealthReport health = await CheckAsync(host);
        Assert.That(health.Entries["loom-quorum"].Status, Is.EqualTo(HealthStatus.Healthy));
        Assert.That(health.Entries["loom-ready"].Status, Is.EqualTo(HealthStatus.Unhealthy));

        Volatile.Write(ref isBehind, false);
        await UntilAsync(host, HealthStatus.Healthy);
        Volatile.Write(ref isBehind, true);
        await UntilAsync(host, HealthStatus.Unhealthy);
        await host.StopAsync();
    }

    [Test]
    [Category(Tier.Full)]
    public async Task An_embedded_first_member_that_was_emptied_serves_the_data_of_its_cluster()
    {
        ClusterLayout layout = new(["m0", "m1", "m2"]);
        InitialMember[] all = [.. layout.Members];
        StoreKind kind = new(options =>
        {
            bool isFirst = options.Name == "m0";
            options.InitialCluster = isFirst ? [all[0]] : all;
            options.JoinOnly = !isFirst;
            options.LoggerFactory = isFirst ? log : null;
        });
        await using InProcessCluster<LoomStore> cluster = new(layout, kind);
        LoomStore first = await cluster.StartAsync("m0");
        await first.PutAsync("k"u8.ToArray(), "v"u8.ToArray());
        await first.Cluster.ChangeAsync(
            new([
                .. all[1..]
                    .Select(m =>
                        MemberStep.Add(RaftNode.NewMemberId(), m.Name, m.Datacenter, MemberRole.Joining, m.PeerUrls)
                    ),
            ])
        );
        LoomStore second = await cluster.StartAsync("m1");
        LoomStore third = await cluster.StartAsync("m2");
        await Wait.UntilAsync(() =>
            new[] { second, third }.All(store =>
                store.Status is { Raft.ClusterId: not 0, Configuration.IsJoint: false, KeyCount: 1 } status
                && status.Configuration.Voters.Count() == 3
                && status.Raft.AppliedIndex == first.Status.Raft.LastIndex
            )
        );
        await cluster.RestartAsync("m0");
        await cluster.StopAsync("m0");
        Assert.That(log.Text, Does.Contain("this member would form a second cluster"));

        Directory.Delete(cluster.DirectoryOf("m0"), recursive: true);
        LoomStore emptied = await cluster.StartAsync("m0");
        await Wait.UntilAsync(() => emptied.Status.Raft.AppliedIndex > 0);
        Assert.That(emptied.Status.Raft.ClusterId, Is.EqualTo(second.Status.Raft.ClusterId));
        await Wait.UntilAsync(() => emptied.Status.KeyCount == 1);
    }

    private IHost Build(Action<LoomOptions> configure, Action<LoomBuilder>? more = null)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { EnvironmentName = "Development" });
        builder.Services.AddSingleton<Microsoft.Extensions.Logging.ILoggerProvider>(log);
        LoomBuilder loom = builder.Services.AddLoom(options =>
        {
            options.DataDirectory = root;
            configure(options);
        });
        more?.Invoke(loom);
        return builder.Build();
    }

    private static Task<HealthReport> CheckAsync(IHost host) =>
        host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync();

    private static Task UntilAsync(IHost host, HealthStatus ready) =>
        Wait.UntilAsync(async () => (await CheckAsync(host)).Entries["loom-ready"].Status == ready);

    private sealed record Order(int Total);

    private sealed record RenamedOrder(int Sum);

    private sealed class Seeder(ILoomStore store) : IHostedService
    {
        public Task StartAsync(CancellationToken cancellationToken) => store.PutAsync("seed", "1", cancellationToken);

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
