using System.Collections.Concurrent;
using System.Diagnostics;
using Loom.Packages.Tests.Support;
using Loom.TestSupport;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using NUnit.Framework;
using Orleans.Configuration;
using Orleans.Messaging;
using Orleans.TestingHost;

namespace Loom.Packages.Tests.Silos;

/// <summary>
/// Goal: Orleans goes on, and no grain forgets an acknowledged write or a reminder, when members of Loom die. Method: two silos with a
/// voter each, a node in its own process as the third voter, and a client with a standby. First the node is killed while it
/// leads. Then a silo goes with its member, and Orleans has to declare it dead in the table.
/// </summary>
internal sealed class TwoSilosTests
{
    // TestingHost makes its configurators by their types, so they find the cluster here.
    private static readonly ConcurrentQueue<string> FreeNames = new();
    private static ClusterLayout layout = null!;

    private TestCluster cluster = null!;
    private Process node = null!;

    private ILoomReplica ClientStore => cluster.ServiceProvider.GetRequiredService<ILoomReplica>();

    [SetUp]
    public async Task StartAsync()
    {
        layout = new ClusterLayout(["m0@dc0", "m1@dc1", "m2@dc2", "m3@dc0/standby"]);
        FreeNames.Enqueue("m0");
        FreeNames.Enqueue("m1");
        StartNode();
        TestClusterBuilder builder = new(2);
        builder.Options.UseTestClusterMembership = false;
        builder.Options.ConfigureFileLogging = false;
        builder.Options.ConnectionTransport = ConnectionTransportType.InMemory;
        cluster = builder.AddSiloBuilderConfigurator<Setup>().AddClientBuilderConfigurator<Setup>().Build();
        await cluster.DeployAsync();
    }

    [TearDown]
    public async Task StopAsync()
    {
        await cluster.DisposeAsync();
        await KillNodeAsync();
        layout.Dispose();
    }

    [Test]
    [Category(Tier.Full)]
    public async Task Grains_keep_their_state_and_reminders_when_the_leader_is_killed_and_when_a_silo_dies_with_its_member()
    {
        List<ICounter> counters = [];
        HashSet<SiloAddress> used = [];
        await Wait.UntilAsync(async () =>
        {
            counters.Add(cluster.GrainFactory.GetGrain<ICounter>($"counter/{counters.Count}"));
            used.Add(await CallAsync(counters[^1].WhereAsync));
            return used.Count == 2 && counters.Count >= 10;
        });
        await RaiseAsync(counters, 1);
        await Assert.ThatAsync(
            () => cluster.GrainFactory.GetGrain<ICounter>("large").StoreTextAsync(2 << 20),
            Throws
                .Exception.With.InnerException.InstanceOf<LoomException>()
                .And.InnerException.Message.Contains("LOOM1006")
        );

        await LetNodeLeadAsync();
        Task underWay = RaiseAsync(counters, 2);
        await KillNodeAsync();
        await underWay;
        await RaiseAsync(counters, 3);

        StartNode();
        await Task.WhenAll(counters.Select(counter => CallAsync(counter.RemindAsync)));
        await AwaitTicksAsync(counters);
        await LetNodeLeadAsync();
        SiloHandle dying = cluster.Silos[1];
        string freed = ServicesOf(dying).GetRequiredService<IOptions<LoomOptions>>().Value.Name;

        // The member ends first, so the silo cannot write its own death into the table.
        await StoreOf(dying).DisposeAsync();
        ((HurriedClock)ServicesOf(dying).GetRequiredService<TimeProvider>()).Hurries = true;
        await cluster.KillSiloAsync(dying);
        await RaiseAsync(counters, 4);

        IGatewayListProvider gateways = cluster.ServiceProvider.GetRequiredService<IGatewayListProvider>();
        await Wait.UntilAsync(async () => (await CallAsync(() => gateways.GetGatewaysAsync())).Count == 1);
        MembershipTableData table = await CallAsync(() =>
            ServicesOf(cluster.Silos[0]).GetRequiredService<IMembershipTable>().ReadAllAsync()
        );
        MembershipEntry dead = table.Members.Single(row => row.Item1.SiloAddress.Equals(dying.SiloAddress)).Item1;
        Assert.That(dead.Status, Is.EqualTo(SiloStatus.Dead));
        Assert.That(dead.SuspectTimes!.Select(vote => vote.Item1), Does.Contain(cluster.Silos[0].SiloAddress));

        // The silo that is left takes over the other's part of the ring, and finds those reminders only in the table.
        await AwaitTicksAsync(counters);
        Assert.That(await Task.WhenAll(counters.Select(counter => CallAsync(counter.ForgetAsync))), Is.All.Zero);

        // The dead silo's successor opens the same directory, and joins under a new address.
        FreeNames.Enqueue(freed);
        await cluster.StartAdditionalSiloAsync();
        await Wait.UntilAsync(async () => (await CallAsync(() => gateways.GetGatewaysAsync())).Count == 2);
        await RaiseAsync(counters, 5);
    }

    private static IServiceProvider ServicesOf(SiloHandle silo) => ((InProcessSiloHandle)silo).SiloHost.Services;

    private static ILoomReplica StoreOf(SiloHandle silo) => ServicesOf(silo).GetRequiredService<ILoomReplica>();

    /// <summary>A repeated call may find its own number.</summary>
    private static async Task RaiseAsync(List<ICounter> counters, int to) =>
        Assert.That(
            await Task.WhenAll(counters.Select(counter => CallAsync(() => counter.RaiseAsync(to)))),
            Is.All.InRange(to - 1, to)
        );

    /// <summary>Waits until each grain has received a tick after this call. A new activation counts from zero again.</summary>
    private static Task AwaitTicksAsync(List<ICounter> counters) =>
        Task.WhenAll(
            counters.Select(async counter =>
            {
                int before = await CallAsync(counter.TicksAsync);
                await Wait.UntilAsync(() => CallAsync(counter.TicksAsync), ticks => ticks > 0 && ticks != before);
            })
        );

    /// <summary>Calls fail while a silo or a leader is missing. Callers repeat them.</summary>
    private static async Task<T> CallAsync<T>(Func<Task<T>> call)
    {
        long until = Environment.TickCount64 + (long)Wait.Timeout.TotalMilliseconds;
        while (true)
        {
            try
            {
                return await call();
            }
            catch (Exception) when (Environment.TickCount64 < until)
            {
                await Task.Delay(100);
            }
        }
    }

    private Task LetNodeLeadAsync() =>
        Wait.UntilAsync(async () =>
        {
            LoomStatus status = ClientStore.Status;
            MemberId? wanted = ClientStore.Cluster.Members.FirstOrDefault(member => member.Name == "m2")?.Id;
            foreach (
                ILoomReplica store in cluster
                    .Silos.Select(StoreOf)
                    .Where(store => wanted is not null && store.Status.IsLeader)
            )
            {
                await store
                    .Cluster.TransferLeadershipAsync(wanted!.Value)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }

            return status.Leader?.Id == wanted;
        });

    private void StartNode()
    {
        string[] command = NodeProgram.Command(
            NodeProgram.Today,
            "serve",
            "--name=m2",
            $"--data-dir={layout.DirectoryOf("m2")}",
            $"--listen-client-urls=http://{layout.EndpointOf("m2")}",
            $"--initial-cluster={layout.InitialCluster}",
            "--autopilot-failover-delay=1h",
            "--election-timeout=5s",
            "--exit-with-stdin"
        );
        node = Process.Start(
            new ProcessStartInfo(command[0], command[1..])
            {
                RedirectStandardInput = true,
                RedirectStandardError = true,
            }
        )!;
        node.BeginErrorReadLine();
    }

    private async Task KillNodeAsync()
    {
        node.Kill();
        await node.WaitForExitAsync();
    }

    /// <summary>A silo that is killed tries for two minutes to write to its table. This clock shortens that.</summary>
    private sealed class HurriedClock : TimeProvider
    {
        public bool Hurries { get; set; }

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            base.CreateTimer(
                callback,
                state,
                Hurries && dueTime >= TimeSpan.FromMinutes(1) ? TimeSpan.FromSeconds(1) : dueTime,
                period
            );
    }

    private sealed class Setup : ISiloConfigurator, IClientBuilderConfigurator
    {
        public void Configure(ISiloBuilder siloBuilder)
        {
            AddMember(
                siloBuilder.Services,
                FreeNames.TryDequeue(out string? name) ? name : throw new InvalidOperationException("no member is free")
            );
            siloBuilder.Services.AddSingleton<TimeProvider, HurriedClock>();
            siloBuilder.UseLoomClustering().AddLoomGrainStorageAsDefault().UseLoomReminderService();
            siloBuilder.Configure<ReminderOptions>(options =>
            {
                options.MinimumReminderPeriod = TimeSpan.FromSeconds(1);

                // A silo that has missed a reminder during a change of the ring finds it at its next refresh.
                options.RefreshReminderListPeriod = TimeSpan.FromSeconds(5);
            });
        }

        public void Configure(IConfiguration configuration, IClientBuilder clientBuilder)
        {
            AddMember(clientBuilder.Services, "m3");
            clientBuilder
                .UseLoomClustering()
                .Configure<GatewayOptions>(options => options.GatewayListRefreshPeriod = TimeSpan.FromSeconds(1));
        }

        private static void AddMember(IServiceCollection services, string name) =>
            services.AddLoom(options =>
            {
                WebServers.Configure(options, layout, name);

                // The votes stay where the test has put them.
                options.AutopilotFailoverDelay = TimeSpan.FromHours(1);
            });
    }
}
