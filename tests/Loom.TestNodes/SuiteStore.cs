using System.Collections.Concurrent;
using Loom.Client.Calls;
using Loom.Client.Options;
using Loom.Testing;
using Loom.Testing.Cluster;
using Loom.TestSupport;
using NUnit.Framework.Interfaces;
using NUnit.Framework.Internal;

namespace Loom.TestNodes;

/// <summary>
/// An empty store of the kind on which the test runs now (<see cref="OnEachStoreAttribute"/>). Its cluster is a real
/// <see cref="ServerCluster"/>. With <see cref="Need.Memory"/> it is one of Loom.Testing instead, and this class
/// then offers what <see cref="LoomTestStore"/> does. It closes at the end of the test at the latest.
/// </summary>
internal sealed class SuiteStore : IAsyncDisposable
{
    private static readonly ConcurrentDictionary<SuiteStore, ITest> Opened = [];

    private readonly OnEachStoreAttribute.Run run = OnEachStoreAttribute.Current;
    private readonly ConcurrentQueue<ILoomStore> stores = [];
    private readonly LoomOptions? options;
    private readonly MemoryCluster? memory;
    private readonly string datacenter = "default";
    private readonly ServerCluster? real;
    private readonly TestServer? server;
    private readonly LoomStore replica;

    /// <remarks>It blocks until the store is ready, so that the constructors of other helpers can call it.</remarks>
    public SuiteStore(LoomOptions? options = null)
    {
        if (options is not null)
        {
            RequireMemory();
        }

        this.options = options;
        if (run.IsInMemory)
        {
            string[] datacenters = run.Role == StoreRole.TestStore ? [datacenter] : ["east", "west", "south"];
            memory = new MemoryCluster(datacenters, options, start: null);
            memory.Clock.RunsTransactionsTwice = !CountsRunsAttribute.IsOnCurrentTest;
            memory.Clock.ReplaysAfterEachStep = !CountsRunsAttribute.IsOnCurrentTest;
            bool leads = run.Role is StoreRole.TestStore or StoreRole.Leader;
            datacenter = leads ? memory.Leader! : datacenters.First(name => name != memory.Leader);
            replica = memory.StoreOf(datacenter);
            if (run.IsClient)
            {
                server = Task.Run(new TestServer(memory.StartProcess(datacenter)).StartAsync).GetAwaiter().GetResult();
            }
        }
        else
        {
            real = ServerCluster.RentAsync().GetAwaiter().GetResult();
            server = run.Role switch
            {
                StoreRole.Leader => real.Leader,
                StoreRole.Observer or StoreRole.ClientOfObserver => real.Observer,
                _ => real.Follower,
            };
            server.BeforeLoss = run.Role == StoreRole.ClientWithLosses ? () => Task.CompletedTask : null;
            replica = Borrow(server);
        }

        Store = run.IsClient ? Connect(memory?.Time) : replica;
        Opened[this] = TestExecutionContext.CurrentContext.CurrentTest;
    }

    public ILoomStore Store { get; }

    /// <inheritdoc cref="LoomTestStore.Time"/>
    public TimeProvider Time => RequireMemory().Time;

    /// <inheritdoc cref="LoomTestStore.KillsWorkerAfterEachStep"/>
    public bool KillsWorkerAfterEachStep
    {
        get => RequireMemory().Clock.KillsAfterEachStep;
        set => RequireMemory().Clock.KillsAfterEachStep = value;
    }

    /// <summary>Opens a store for a test that needs nothing else of this class.</summary>
    public static ILoomStore Open() => new SuiteStore().Store;

    /// <summary>Returns the replica that serves a client, or a view of a client, of an open suite store.</summary>
    public static LoomStore ServerOf(ILoomStore client) =>
        Opened.Keys.Single(test => test.stores.Any(store => store.Shared == client.Shared)).replica;

    public static Task CloseAllAsync(ITest test) =>
        Task.WhenAll(Opened.Where(pair => pair.Value == test).Select(pair => pair.Key.DisposeAsync().AsTask()));

    /// <summary>Opens the store of another process. In a real cluster that is on another replica.</summary>
    public ILoomStore OpenNeighbour() =>
        real is null
            ? memory!.StartProcess(datacenter).Store
            : Borrow(server == real.Observer ? real.Follower : real.Observer);

    /// <summary>Moves the clock, as <see cref="LoomTestStore.AdvanceAsync"/> does.</summary>
    public Task AdvanceAsync(TimeSpan by, CancellationToken token = default) =>
        RequireMemory().AdvanceAsync(by, runsJobs: false, token);

    /// <summary>Runs the jobs that are due, as <see cref="LoomTestStore.RunJobsAsync"/> does.</summary>
    public Task RunJobsAsync(TimeSpan advance = default) =>
        RequireMemory().AdvanceAsync(advance, runsJobs: true, default);

    /// <inheritdoc cref="LoomTestStore.StartProcess"/>
    public SuiteProcess StartProcess()
    {
        LoomTestProcess process = RequireMemory().StartProcess(datacenter);
        return new SuiteProcess(process, run.IsClient ? Connect(process.Store.Time) : null);
    }

    public async ValueTask DisposeAsync()
    {
        if (!Opened.TryRemove(this, out _))
        {
            return;
        }

        foreach (ILoomStore store in stores)
        {
            await store.DisposeAsync();
        }

        if (real is not null)
        {
            await real.ReturnAsync();
            return;
        }

        await (server?.DisposeAsync() ?? ValueTask.CompletedTask);
        await memory!.DisposeAsync();
    }

    // It throws on the test store too, so that the quick tier finds a missing attribute.
    private MemoryCluster RequireMemory() =>
        run.Needs.HasFlag(Need.Memory)
            ? memory!
            : throw new InvalidOperationException("Put [Needs(Need.Memory)] on this test.");

    /// <summary>Returns a server's replica as a new process has it, without the ids and leases of earlier tests.</summary>
    private LoomStore Borrow(TestServer from)
    {
        LoomStore borrowed = new(((LoomStore)from.Store).Replica.Lend(from.Store.Time));
        stores.Enqueue(borrowed);
        return borrowed;
    }

    private LoomClient Connect(TimeProvider? clock)
    {
        LoomClientOptions own = new() { JsonOptions = options?.JsonOptions };
        server!.Configure(own);

        // A busy machine must not cause a retry, whose result would lack the values that a test compares.
        TimeSpan? pingTimeout = run.Role == StoreRole.ClientWithLosses ? null : Wait.Timeout;
        SharedClientState core = new(new ClientSettings(own) { TestTime = clock, TestPingTimeout = pingTimeout });
        LoomClient client = new(new CallerCalls(core, new Credentials(null, null, null), isView: false));
        stores.Enqueue(client);
        return client;
    }
}
