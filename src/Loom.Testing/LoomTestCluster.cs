using Loom.Testing.Cluster;

namespace Loom.Testing;

/// <summary>
/// A cluster of three members in memory, one in each of the datacenters <c>east</c>, <c>west</c> and <c>south</c>. They
/// run Loom's real consensus and log, and your test can cut, kill, restart and heal them. It is thread-safe.
/// </summary>
/// <remarks>
/// Each call that injects a fault returns when all members have noticed the fault, and a quorum has elected its leader.
/// That takes milliseconds, and does not move <see cref="Time"/>. Each member can store up to 1 GiB of writes, and then
/// fails with an error that says so. An unknown name of a datacenter causes an <see cref="ArgumentException"/>.
/// </remarks>
public sealed class LoomTestCluster : IAsyncDisposable
{
    private readonly MemoryCluster cluster;

    /// <summary>Starts an empty cluster. It has a leader, and is ready for every call.</summary>
    /// <inheritdoc cref="LoomTestStore(LoomOptions, DateTimeOffset?)"/>
    public LoomTestCluster(LoomOptions? options = null, DateTimeOffset? start = null) =>
        cluster = new MemoryCluster(Datacenters, options, start);

    /// <summary>
    /// The names of the three datacenters: east, west and south. Each member has the name of its datacenter.
    /// </summary>
    public IReadOnlyList<string> Datacenters { get; } = ["east", "west", "south"];

    /// <summary>
    /// The name of the datacenter whose member is the leader, or null if no two members reach each other.
    /// </summary>
    public string? Leader => cluster.Leader;

    /// <inheritdoc cref="LoomTestStore.Time"/>
    public TimeProvider Time => cluster.Time;

    /// <inheritdoc cref="LoomTestStore.RunsTransactionsTwice"/>
    public bool RunsTransactionsTwice
    {
        get => cluster.Clock.RunsTransactionsTwice;
        set => cluster.Clock.RunsTransactionsTwice = value;
    }

    /// <inheritdoc cref="LoomTestStore.ReplaysAfterEachStep"/>
    public bool ReplaysAfterEachStep
    {
        get => cluster.Clock.ReplaysAfterEachStep;
        set => cluster.Clock.ReplaysAfterEachStep = value;
    }

    /// <summary>Returns the store in a datacenter. After a restart, that is a new object.</summary>
    /// <exception cref="InvalidOperationException">The datacenter was killed.</exception>
    public LoomStore this[string datacenter] => cluster.StoreOf(datacenter);

    /// <inheritdoc cref="LoomTestStore.AdvanceAsync"/>
    /// <remarks>While there is no leader, the time does not count for leases, as in a real cluster.</remarks>
    public Task AdvanceAsync(TimeSpan by, CancellationToken cancellationToken = default) =>
        cluster.AdvanceAsync(by, runsJobs: false, cancellationToken);

    /// <inheritdoc cref="LoomTestStore.RunJobsAsync"/>
    public Task RunJobsAsync(TimeSpan advance = default, CancellationToken cancellationToken = default) =>
        cluster.AdvanceAsync(advance, runsJobs: true, cancellationToken);

    /// <summary>
    /// Simulates one more process of your application in a datacenter. The test can kill or pause that process alone,
    /// and it also dies with its datacenter.
    /// </summary>
    /// <exception cref="InvalidOperationException">The datacenter was killed.</exception>
    public LoomTestProcess StartProcess(string datacenter) => cluster.StartProcess(datacenter);

    /// <summary>
    /// Simulates a network partition: cuts a datacenter off from both others. Its store still serves local reads,
    /// which become stale. It refuses writes and linearizable reads with <see cref="LoomErrorCode.NoQuorum"/>.
    /// The cut outlasts a restart.
    /// </summary>
    public void Cut(string datacenter) => cluster.Cut(datacenter);

    /// <summary>
    /// Cuts a datacenter off in the middle of its next write. The write is sent, but no response comes back, so its
    /// caller gets the outcome <c>Unknown</c>. The other two datacenters apply the write if they are connected.
    /// Renewals of leases do not trigger the cut, and neither do writes that are refused before they are sent.
    /// </summary>
    /// <exception cref="InvalidOperationException">The datacenter was killed.</exception>
    public void CutDuringNextWrite(string datacenter) => cluster.CutDuringNextWrite(datacenter);

    /// <summary>
    /// Reconnects a datacenter that was cut off, and cancels a pending <see cref="CutDuringNextWrite"/>. If there is a
    /// quorum, the datacenter's member has caught up when this returns. A killed datacenter stays dead until
    /// <see cref="Restart"/>.
    /// </summary>
    /// <param name="datacenter">The datacenter to reconnect. By default all are reconnected.</param>
    public void Heal(string? datacenter = null) => cluster.Heal(datacenter is null ? Datacenters : [datacenter]);

    /// <summary>
    /// Simulates a power failure in a datacenter. Its member transfers no leadership, and keeps only what it has
    /// flushed. Its stores refuse all further calls, and their watches end. Its leases stay until the test moves the
    /// clock past their time to live.
    /// </summary>
    /// <exception cref="InvalidOperationException">The datacenter was killed already.</exception>
    public Task KillAsync(string datacenter) => cluster.KillAsync(datacenter);

    /// <summary>
    /// Starts the member of a killed datacenter from its log, and returns its new store. If there is a quorum, the
    /// member has caught up when this returns.
    /// </summary>
    /// <exception cref="InvalidOperationException">The datacenter is running.</exception>
    public LoomStore Restart(string datacenter) => cluster.Restart(datacenter);

    /// <summary>Closes all stores, and drops the data.</summary>
    public ValueTask DisposeAsync() => cluster.DisposeAsync();
}
