using System.Collections.Concurrent;
using Loom.Raft;
using Loom.TestNodes;
using Loom.TestSupport;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using NUnit.Framework;

namespace Loom.Core.Tests.Hosting;

/// <summary>Hosts that share a store, as the processes of a fleet share a cluster.</summary>
internal sealed class LeaderServiceTests
{
    [Test]
    [Needs(Need.OwnStore)]
    public async Task A_service_runs_on_one_process_at_a_time_and_moves_when_its_host_stops()
    {
        await using LoomStore store = ImmediateNode.OpenStore();
        Journal journal = new();
        List<IHost> hosts = [];
        for (int i = 0; i < 3; i++)
        {
            hosts.Add(
                await StartAsync(store, journal, builder =>
                    builder.AddLeaderService<Worker>("work").AddLeaderService<Other>("other")
                )
            );
        }

        for (int left = 3; left > 0; left--)
        {
            int terms = 4 - left;
            await Wait.UntilAsync(() =>
                journal.Began(nameof(Worker)) == terms
                && journal.Began(nameof(Other)) >= 1
                && journal.Running.Count == 1
            );
            Worker running = journal.Running.Single();
            Assert.That(running.Lead!.FencingToken.Key.Span.StartsWith("work/"u8));
            await running.Lead.Fenced.PutAsync("by"u8.ToArray(), "x"u8.ToArray());
            IHost host = hosts.Single(one => PlaceOf(one) == running.Host);
            hosts.Remove(host);
            await host.StopAsync();
            host.Dispose();
            Assert.That((running.Stopped, running.Disposed), Is.EqualTo((true, true)), "it was told, and disposed of");
            Assert.That(
                async () => await running.Lead.Fenced.PutAsync("by"u8.ToArray(), "y"u8.ToArray()),
                Throws.TypeOf<FenceLostException>()
            );
        }

        Assert.That(journal.MostAtOnce, Is.EqualTo(1));
        Assert.That(store.Range(new RangeQuery(KeyRange.Prefix("work/"))).TotalCount, Is.Zero);
    }

    [Test]
    [Needs(Need.OwnStore)]
    public async Task A_service_that_loses_its_leadership_is_stopped_and_one_that_fails_begins_again_after_a_pause()
    {
        await using LoomStore store = ImmediateNode.OpenStore();
        Journal journal = new() { Failures = 3 };
        using IHost host = await StartAsync(store, journal, builder =>
            builder.AddLeaderService<Worker>("work", options =>
            {
                options.RestartDelay = TimeSpan.FromMilliseconds(20);
                options.MaxRestartDelay = TimeSpan.FromMilliseconds(100);
            })
        );
        await Wait.UntilAsync(() => journal.Running.Count == 1);
        Assert.That(journal.Began(nameof(Worker)), Is.EqualTo(4), "three failed");
        Worker first = journal.Running.Single();
        await store.DeleteAsync(KeyRange.Prefix("work/"));
        await Wait.UntilAsync(() => first.Stopped && journal.Running.Count == 1 && journal.Running.Single() != first);
        Assert.That(journal.Running.Single().Lead!.FencingToken, Is.GreaterThan(first.Lead!.FencingToken));
        await host.StopAsync();
    }

    [Test]
    [Needs(Need.OwnStore)]
    public async Task No_quorum_at_start_is_waited_out()
    {
        await using LoomStore store = ImmediateNode.OpenStore(out ImmediateNode node);
        node.Fault = _ => new RaftException(RaftErrorCode.NoQuorum, "none yet");
        Journal journal = new();
        using IHost host = await StartAsync(store, journal, builder =>
            builder.AddLeaderService<Worker>("work", options => options.RestartDelay = TimeSpan.FromMilliseconds(20))
        );
        await Task.Delay(100);
        node.Fault = null;
        await Wait.UntilAsync(() => journal.Running.Count == 1);
        await host.StopAsync();
    }

    /// <summary>
    /// Three members in three datacenters: the work goes where it belongs, and elsewhere when nobody is there.
    /// </summary>
    [Test]
    [Category(Tier.Slow)]
    public async Task Work_goes_to_the_datacenter_where_it_belongs()
    {
        Journal journal = new();
        await using InProcessCluster<IHost> hosts = new(ClusterLayout.OfVoters(3), new WorkerHostKind(journal));
        await hosts.StartStoppedAsync();

        Place preferred = PlaceOf(hosts[2]);
        await Wait.UntilAsync(() => journal.Running is [Worker worker] && worker.Host == preferred);

        // Through the quorum: this member may be the last to open its state.
        RangeQuery first = new(KeyRange.Prefix("work/"))
        {
            SortTarget = SortTarget.Create,
            SortOrder = SortOrder.Ascend,
            Limit = 1,
        };
        KeyValue leader = (
            await hosts[0].Services.GetRequiredService<ILoomStore>().RangeAsync(first, ReadConsistency.Linearizable)
        ).KeyValues.Single();
        Assert.That(leader.Value.ToArray(), Is.EqualTo("m2@dc2"u8.ToArray()));

        // Away, and back.
        await hosts.StopAsync(2);
        await Wait.UntilAsync(() => journal.Running is [Worker worker] && worker.Host != preferred);
        await hosts.StartAsync(2);
        preferred = PlaceOf(hosts[2]);
        await Wait.UntilAsync(() => journal.Running is [Worker worker] && worker.Host == preferred);
        Assert.That(journal.MostAtOnce, Is.EqualTo(1));
    }

    private static async Task<IHost> StartAsync(LoomStore store, Journal journal, Action<LoomBuilder> add)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { EnvironmentName = "Development" });
        builder.Services.AddSingleton(journal).AddSingleton<Place>().AddSingleton<ILoomStore>(store);
        add(new LoomBuilder(builder.Services));
        IHost host = builder.Build();
        await host.StartAsync();
        return host;
    }

    private static Place PlaceOf(IHost host) => host.Services.GetRequiredService<Place>();

    private sealed class Place;

    /// <summary>Hosts with a member each, and with a worker that prefers the datacenter dc2.</summary>
    private sealed class WorkerHostKind(Journal journal) : HostKind<IHost>
    {
        protected override IHost Build(ClusterLayout layout, string name)
        {
            HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(
                new() { EnvironmentName = "Development" }
            );
            builder.Services.AddSingleton(journal).AddSingleton<Place>();
            builder
                .Services.AddLoom(options => layout.Configure(options, name))
                .AddLeaderService<Worker>("work", options =>
                {
                    options.PreferredDatacenter = "dc2";
                    options.RestartDelay = TimeSpan.FromMilliseconds(50);
                });
            return builder.Build();
        }
    }

    private sealed class Journal
    {
        private readonly ConcurrentDictionary<string, int> began = new();
        private readonly List<Worker> running = [];

        public int Failures { get; set; }

        public int MostAtOnce { get; private set; }

        public IReadOnlyList<Worker> Running
        {
            get
            {
                lock (running)
                {
                    return [.. running];
                }
            }
        }

        public int Began(string service) => began.GetValueOrDefault(service);

        public void Begin(string service) => began.AddOrUpdate(service, 1, (_, count) => count + 1);

        public void Add(Worker worker)
        {
            lock (running)
            {
                running.Add(worker);
                MostAtOnce = Math.Max(MostAtOnce, running.Count);
            }
        }

        public void Remove(Worker worker)
        {
            lock (running)
            {
                running.Remove(worker);
            }
        }
    }

    private sealed class Worker(Journal journal, Place host) : ILeaderService, IDisposable
    {
        public LockHandle? Lead { get; private set; }

        public bool Stopped { get; private set; }

        public bool Disposed { get; private set; }

        public Place Host => host;

        public async Task RunAsync(LockHandle lead, CancellationToken cancellationToken)
        {
            Lead = lead;
            journal.Begin(nameof(Worker));
            if (journal.Failures-- > 0)
            {
                throw new InvalidOperationException("not today");
            }

            journal.Add(this);
            try
            {
                await Task.Delay(Timeout.Infinite, cancellationToken);
            }
            finally
            {
                Stopped = true;
                journal.Remove(this);
            }
        }

        public void Dispose() => Disposed = true;
    }

    private sealed class Other(Journal journal) : ILeaderService
    {
        public async Task RunAsync(LockHandle lead, CancellationToken cancellationToken)
        {
            journal.Begin(nameof(Other));
            await Task.Delay(Timeout.Infinite, cancellationToken);
        }
    }
}
