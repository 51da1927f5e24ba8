using Loom.Testing.Cluster;

namespace Loom.Testing;

/// <summary>
/// A real store in memory, with a clock that the test moves. It needs no directory and no socket, so tests with a store
/// each can run in parallel. Safe from any thread.
/// </summary>
/// <remarks>
/// Nothing is durable: disposing of it drops the data. It keeps 1 GiB of writes at most; then it fails, and says so.
/// </remarks>
public sealed class LoomTestStore : IAsyncDisposable
{
    private const string Datacenter = "default";

    private readonly MemoryCluster cluster;

    /// <summary>Opens an empty store. It is ready for every call.</summary>
    /// <param name="options">Limits, compaction and logging; copied. What they say of members, addresses and files is
    /// ignored. Default null: the defaults of <see cref="LoomOptions"/>.</param>
    /// <param name="start">What the clock shows at first. Default null: 1 January 2000, 00:00 UTC.</param>
    /// <exception cref="ArgumentException">An option is out of its bounds; the message names it.</exception>
    public LoomTestStore(LoomOptions? options = null, DateTimeOffset? start = null)
    {
        cluster = new MemoryCluster([Datacenter], options, start);
        Store = cluster.StoreOf(Datacenter);
    }

    /// <summary>The store. Its <see cref="ILoomStore.Time"/> shows the time of <see cref="Time"/>.</summary>
    public LoomStore Store { get; }

    /// <summary>The test's clock. It stands still, except in <see cref="AdvanceAsync"/>. Its time zone is UTC.</summary>
    public TimeProvider Time => cluster.Time;

    /// <summary>
    /// True: after each step or undo that it has recorded, a worker drops the job as if it had died. The job is taken over at
    /// once, and its handler runs again from its first line. That shows code which needs a step and has none. Default false.
    /// </summary>
    public bool KillsWorkerAfterEachStep
    {
        get => cluster.Clock.KillsAfterEachStep;
        set => cluster.Clock.KillsAfterEachStep = value;
    }

    /// <summary>
    /// Moves the clock. Timers fire and leases end on the way, each at its own time. When this returns, every lease that
    /// is due has ended, and its keys are deleted. Holders of locks, elections and jobs that are alive keep their leases.
    /// </summary>
    /// <param name="by">Zero or more; all advances together may reach 200 years.</param>
    /// <param name="cancellationToken">Stops the clock where it is.</param>
    /// <exception cref="ArgumentOutOfRangeException">The time is negative or too long. The clock has not moved.</exception>
    /// <exception cref="TimeoutException">The thread of a holder was blocked for a minute of real time.</exception>
    public Task AdvanceAsync(TimeSpan by, CancellationToken cancellationToken = default) =>
        cluster.AdvanceAsync(by, runsJobs: false, cancellationToken);

    /// <summary>
    /// Waits until the workers that run have done all jobs that are due, also those that follow from them. Then it moves
    /// the clock as <see cref="AdvanceAsync"/> does, and waits for the handlers at each step.
    /// </summary>
    /// <param name="advance">Default zero: the clock stands still, and retries that are due later do not run.</param>
    /// <param name="cancellationToken">Stops the clock where it is.</param>
    /// <exception cref="TimeoutException">A worker was busy for a minute of real time. A handler must not wait for this clock.</exception>
    public Task RunJobsAsync(TimeSpan advance = default, CancellationToken cancellationToken = default) =>
        cluster.AdvanceAsync(advance, runsJobs: true, cancellationToken);

    /// <summary>Simulates one more process of your application on this store, which the test can kill or pause.</summary>
    public LoomTestProcess StartProcess() => cluster.StartProcess(Datacenter);

    /// <summary>Closes the store and those of its processes, and drops the data.</summary>
    public ValueTask DisposeAsync() => cluster.DisposeAsync();
}
