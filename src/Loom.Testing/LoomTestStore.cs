using Loom.Testing.Cluster;

namespace Loom.Testing;

/// <summary>
/// A real store in memory, with a clock that your test moves. It needs no directory and no socket, so tests that each
/// have their own store can run in parallel. It is thread-safe.
/// </summary>
/// <remarks>
/// Nothing is durable: disposing of the store drops its data. It can store up to 1 GiB of writes, and then fails with
/// an error that says so.
/// </remarks>
public sealed partial class LoomTestStore : IAsyncDisposable
{
    private const string Datacenter = "default";

    private readonly MemoryCluster cluster;

    /// <summary>Opens an empty store, which is ready for every call.</summary>
    /// <param name="options">
    /// The limits, compaction and logging. They are copied, and the options for members, addresses and files are
    /// ignored. If this is null, the defaults of <see cref="LoomOptions"/> apply.
    /// </param>
    /// <param name="start">The date that the clock shows at first. The default is 1 January 2000, 00:00 UTC.</param>
    /// <exception cref="ArgumentException">An option is out of its bounds. The message names it.</exception>
    public LoomTestStore(LoomOptions? options = null, DateTimeOffset? start = null)
    {
        cluster = new MemoryCluster([Datacenter], options, start);
        Store = cluster.StoreOf(Datacenter);
    }

    /// <summary>The store. Its <see cref="ILoomStore.Time"/> shows the time of <see cref="Time"/>.</summary>
    public LoomStore Store { get; }

    /// <summary>
    /// The test's clock. It stands still, except in <see cref="AdvanceAsync"/> and <see cref="RunJobsAsync"/>. Its time
    /// zone is UTC.
    /// </summary>
    public TimeProvider Time => cluster.Time;

    /// <summary>
    /// Whether the function of each transaction and update runs at least twice. The first run is discarded, as it is
    /// after a conflict in a cluster. That reveals a function with effects outside its transaction. The default is true.
    /// </summary>
    public bool RunsTransactionsTwice
    {
        get => cluster.Clock.RunsTransactionsTwice;
        set => cluster.Clock.RunsTransactionsTwice = value;
    }

    /// <summary>
    /// Whether each workflow is replayed from its first line after each step, as it is after a deployment. That reveals
    /// code which should be in a step and is not, and a step that changes the workflow's objects. The default is true.
    /// </summary>
    /// <remarks>The replay waits for steps that run in parallel, so it repeats no step, and uses no attempt.</remarks>
    public bool ReplaysAfterEachStep
    {
        get => cluster.Clock.ReplaysAfterEachStep;
        set => cluster.Clock.ReplaysAfterEachStep = value;
    }

    /// <summary>
    /// Whether a worker drops its job after each step or undo that it has recorded, as if it had died. The job is taken
    /// over at once. Steps that ran in parallel are interrupted and run again, which reveals those that are not
    /// idempotent. The default is false.
    /// </summary>
    public bool KillsWorkerAfterEachStep
    {
        get => cluster.Clock.KillsAfterEachStep;
        set => cluster.Clock.KillsAfterEachStep = value;
    }

    /// <summary>
    /// Whether a query throws <see cref="InvalidOperationException"/> if the map lacks an index with which it would read
    /// fewer records. The message has the <c>AddIndex</c> line. The number of records does not matter, so a test with three
    /// records finds the query that would be slow with a million. The default is false.
    /// </summary>
    /// <remarks>
    /// A query that no index can help still runs, such as a search for a word inside a text. So does <c>ExplainAsync</c>.
    /// To allow a deliberate scan, set this to false around it.
    /// </remarks>
    public bool RequiresIndexes
    {
        get => ((ILoomStore)Store).SlowQueries.RequiresIndexes;
        set => ((ILoomStore)Store).SlowQueries.RequiresIndexes = value;
    }

    /// <summary>
    /// Moves the clock forward. Timers fire and leases expire on the way, each at its own time. When this returns,
    /// every lease that is due has expired, and its keys are deleted. Live holders of locks, elections and jobs keep
    /// their leases.
    /// </summary>
    /// <param name="by">How far to move the clock: zero or more. All advances together may reach 200 years.</param>
    /// <param name="cancellationToken">Stops the clock where it is.</param>
    /// <exception cref="ArgumentOutOfRangeException">
    /// The time is negative or too long. The clock has not moved.
    /// </exception>
    /// <exception cref="TimeoutException">
    /// The holder of a lease could not renew it, because its thread was blocked for a minute of real time.
    /// </exception>
    public Task AdvanceAsync(TimeSpan by, CancellationToken cancellationToken = default) =>
        cluster.AdvanceAsync(by, runsJobs: false, cancellationToken);

    /// <summary>
    /// Waits until the workers that run have done all jobs that are due, also those that follow from them. Then it
    /// moves the clock as <see cref="AdvanceAsync"/> does, and waits for the handlers at each step.
    /// </summary>
    /// <param name="advance">
    /// How far to move the clock. With the default of zero, the clock stands still, so retries that are due later do
    /// not run.
    /// </param>
    /// <param name="cancellationToken">Stops the clock where it is.</param>
    /// <exception cref="TimeoutException">
    /// A worker was busy for a minute of real time. A handler must not wait for this clock.
    /// </exception>
    public Task RunJobsAsync(TimeSpan advance = default, CancellationToken cancellationToken = default) =>
        cluster.AdvanceAsync(advance, runsJobs: true, cancellationToken);

    /// <summary>
    /// Simulates one more process of your application on this store, which the test can kill or pause.
    /// </summary>
    public LoomTestProcess StartProcess() => cluster.StartProcess(Datacenter);

    /// <summary>Closes the store and those of its processes, and drops the data.</summary>
    public ValueTask DisposeAsync() => cluster.DisposeAsync();
}
