using System.Diagnostics.Metrics;
using Loom.Core.Diagnostics;
using Loom.Core.Model;
using Loom.Core.Runtime;
using Loom.Raft;
using Loom.Store.Apply;
using Loom.Store.Diagnostics;
using Loom.Store.Events;
using Loom.Store.Maintenance;
using Loom.Store.Model;
using Loom.Store.Reads;
using Loom.Store.State;
using Loom.Store.Tracing;
using Loom.Store.Watch;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Loom.Store.Replica;

/// <summary>
/// The replica in this process, which all callers share. It joins the Raft node, the state machine, the background
/// tasks, the reads and the watches.
/// </summary>
/// <remarks>
/// This file creates those parts and closes them. StoreReplica.Calls.cs has the way of a write and of a read. The
/// replica does not know who calls: <c>CallerAccess</c>, in the layer above, checks that.
/// </remarks>
internal sealed partial class StoreReplica : IAsyncDisposable
{
    private static readonly TimeSpan PartTimeout = TimeSpan.FromSeconds(2);

    private readonly IRaftNode node;
    private readonly IndexTrimming trimming;
    private readonly MaintenanceLoop maintenance;
    private readonly FeatureGate features;
    private readonly LargeWrites largeWrites;
    private readonly FirstTries firstTries;
    private readonly PayloadBytes payloadBytes;
    private readonly BoundedReads bounded;
    private readonly WatchDispatcher watches;
    private readonly StoreMetrics? metrics;
    private readonly RecentLoad? load;
    private readonly TimeProvider time;
    private int disposed;
    private volatile bool isClosed;

    /// <summary>Puts the replica together, and starts its background tasks.</summary>
    /// <param name="node">The Raft member or observer.</param>
    /// <param name="machine">The state machine to which that node applies its entries.</param>
    /// <param name="options">A copy of the options, which the caller has validated.</param>
    /// <param name="freeDiskBytes">Returns the free bytes on the disk of the data directory. Null if the store is in
    /// memory.</param>
    /// <param name="time">The clock for timed work, or null for the system's clock.</param>
    /// <param name="metrics">Records the writes, and is disposed of with the replica. Null if nothing is
    /// measured.</param>
    public StoreReplica(
        IRaftNode node,
        LoomStateMachine machine,
        LoomOptions options,
        Func<long>? freeDiskBytes = null,
        TimeProvider? time = null,
        StoreMetrics? metrics = null
    )
    {
        this.node = node;
        this.metrics = metrics;
        Time = time ?? (node is RaftNode real ? new StoreTime(() => real.Date) : TimeProvider.System);
        time ??= TimeProvider.System;
        this.time = time;
        features = new FeatureGate(node, ConfirmAsync);
        largeWrites = new LargeWrites(options.RequestTimeout);
        firstTries = new FirstTries(options.RequestTimeout);
        payloadBytes = new PayloadBytes(options.RequestTimeout);
        Machine = machine;
        Options = options;
        Reads = new LocalReads(machine);
        bounded = new BoundedReads(ConfirmAsync, time);
        Freshness = new ReplicaFreshness(ConfirmAsync);
        Hashes = new HashQueue(Reads);
        Renewals = new LeaseRenewals(ProposeAsync);
        ClientSessions = new ClientSessions(node, options.RequestTimeout);
        ILogger log = (options.LoggerFactory ?? NullLoggerFactory.Instance).CreateLogger("Loom.Store");
        DroppedErrors = new DroppedErrors(log);
        SlowQueries = new SlowQueries(log, metrics?.Meter, time);
        trimming = new IndexTrimming(machine, log);
        maintenance = new MaintenanceLoop(
            node,
            machine,
            options,
            (command, token) => SendToLogAsync(command, null, token),
            ProposeAsync,
            Subscriptions,
            freeDiskBytes,
            AgreedDate,
            time,
            log
        );
        maintenance.Start();
        watches = new WatchDispatcher(
            machine.Watches,
            () => node.Status.Failure,
            options.WatchProgressInterval,
            time,
            log
        );
        metrics?.Observe(() => Status);
        metrics?.ObserveLeases(() => machine.Current.Leases, () => machine.Current.LeaseShare);
        metrics?.ObserveSubscriptions(Subscriptions);
        load = metrics is null ? null : new RecentLoad(metrics.Reads, () => machine.Revision, time);
        WriteHistory = metrics is null ? null : new WriteHistory(metrics.Times, time);
    }

    /// <summary>
    /// Reads the cluster's token from the member. It is null if the token in the options is to be used.
    /// </summary>
    public Func<string>? ClusterToken { get; init; }

    /// <summary>
    /// Is told of each write, for reports and traces, and closes with the replica. It is null if there are no reports.
    /// </summary>
    public WriteObserver? Observer { get; init; }

    /// <summary>The state machine, which holds the replicated state.</summary>
    public LoomStateMachine Machine { get; }

    /// <summary>
    /// The options as they were at the start. Later changes of the cluster's settings do not show here.
    /// </summary>
    public LoomOptions Options { get; }

    /// <summary>The clock for callers and backups. Its date is the one that the members agree on (rule T6).</summary>
    public TimeProvider Time { get; private set; }

    /// <summary>
    /// The continuous backups, which are stopped before the node closes. Their own type is in a higher layer, so it
    /// cannot be named here.
    /// </summary>
    public IAsyncDisposable? Backups { get; set; }

    /// <summary>Archives what the node has applied while it closed. It ends within a second, and never fails.</summary>
    public Func<Task> ArchiveRest { private get; set; } = static () => Task.CompletedTask;

    /// <summary>The state of the continuous backups, or null if this replica has no place for them.</summary>
    public ArchiveStatus? Archive => ReadArchive?.Invoke();

    public Func<ArchiveStatus>? ReadArchive { private get; set; }

    /// <inheritdoc cref="IRaftNode.Lineage"/>
    public Raft.Model.Lineage Lineage => node.Lineage;

    /// <summary>
    /// Monitors the certificates of the peer port, and closes with the replica. It is null if that port has no TLS.
    /// </summary>
    public CertificateMonitor? Certificates { get; init; }

    public LocalReads Reads { get; }

    /// <summary>The meter of this replica's metrics, or null if nothing is measured.</summary>
    public Meter? Meter => metrics?.Meter;

    public DroppedErrors DroppedErrors { get; }

    public SlowQueries SlowQueries { get; }

    public HashQueue Hashes { get; }

    public ClientSessions ClientSessions { get; }

    public AuditNotes Notes => maintenance.Notes;

    public MemberRpc Rpc => node.Rpc;

    /// <summary>
    /// The journal of notable events, which closes with the replica. It is null if the store is in memory.
    /// </summary>
    public EventKeeper? Events { get; init; }

    /// <summary>
    /// The folder of an observer, which is deleted after the node has closed unless it may be the last copy. It is null
    /// on a member.
    /// </summary>
    public IObserverCopy? Scratch { get; init; }

    /// <summary>Batches the lease renewals of all callers on their way to the log.</summary>
    public LeaseRenewals Renewals { get; private set; }

    /// <summary>This member's best estimate of the current cluster time, in nanoseconds.</summary>
    public long ClusterTime => maintenance.ClusterTime;

    /// <inheritdoc cref="Erasure.ErasedRevision"/>
    public long ErasedRevision => maintenance.ErasedRevision;

    /// <summary>
    /// The current status of the replica. Its revisions, counts and sizes all come from one generation of the state.
    /// </summary>
    public LoomStatus Status
    {
        get
        {
            RaftNodeStatus raft = node.Status;
            StateGeneration state = Machine.Current;
            StoreSizes sizes = state.Sizes;
            return new LoomStatus(raft, node.Configuration)
            {
                Revision = new Revision(state.Revision),
                CompactRevision = new Revision(state.CompactRevision),
                HistorySince = state.OldestDate is > 0 and long date
                    ? DateTimeOffset.FromUnixTimeSeconds((date + 999) / 1000)
                    : null,
                Epoch = state.Epoch,
                CopyOf = Lineage?.CopyOf ?? 0,
                Alarms = state.Alarms.All,
                IsPausedAfterRestore = state.Alarms.Has(Alarm.RestorePause),
                LowDiskReason = maintenance.Refusal,
                LacksMemory = maintenance.LacksMemory,
                QuotaBytes = maintenance.QuotaBytes,
                DiskFreeBytes = maintenance.FreeBytes,
                KeyCount = state.Index.LiveKeys,
                VersionCount = state.Versions,
                WatchCount = Machine.Watches.Count,
                SizeBytes = sizes.TotalBytes,
                SizeInUseBytes = sizes.InUseBytes,
                LiveBytes = Math.Max(0, sizes.InUseBytes - state.HistoryBytes),
                SpareVersions = maintenance.SpareVersions,
                CutsHistory = maintenance.CutsHistory,
                Archive = Archive,
                FaultTolerance = raft.Placement,
                Warnings = Warnings(),
                Damage = state.Records.Damage,
            };
        }
    }

    /// <summary>The read barriers of the health probes.</summary>
    public ReplicaFreshness Freshness { get; }

    /// <summary>The reads and writes of the last minute.</summary>
    public LoadReport Load => load?.Report() ?? default;

    /// <summary>
    /// The rate and latency of the last day's writes, for the dashboard, or null if nothing is measured.
    /// </summary>
    public WriteHistory? WriteHistory { get; }

    /// <summary>True once the replica has finished closing.</summary>
    public bool IsClosed => isClosed;

    /// <summary>
    /// The object that reports on this member to other members, or null. It is disposed of with the replica.
    /// </summary>
    public IDisposable? Inspector { get; set; }

    /// <summary>Throws if the replica is closed or has started to close.</summary>
    public void ThrowIfClosed()
    {
        if (Volatile.Read(ref disposed) != 0)
        {
            throw Refusals.Closed();
        }
    }

    /// <inheritdoc cref="IRaftNode.LeaveAsync"/>
    public Task LeaveAsync() => node.LeaveAsync();

    /// <summary>
    /// Calls <see cref="LeaveAsync"/>, and then transfers leadership, drains the calls and closes within five seconds.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref disposed, 1) != 0 || isLent)
        {
            return;
        }

        // This comes first, while the background tasks still run: this member may lead meanwhile, and leases must still
        // expire.
        await LeaveAsync().ConfigureAwait(false);
        if (Scratch is not null)
        {
            await Scratch.PrepareCloseAsync().ConfigureAwait(false);
        }

        bounded.Dispose();
        load?.Dispose();
        WriteHistory?.Dispose();
        Observer?.Dispose();
        Inspector?.Dispose();
        Certificates?.Dispose();

        // These close in parallel: on a hanging disk each waits for its timeout, and the node needs the rest of the
        // five seconds. Hashes must end before the records that they read are closed. The node closes the records with
        // the machine, and only if its applier has ended by then, so nothing is freed here.
        await Task.WhenAll(
                Backups?.DisposeAsync().AsTask() ?? Task.CompletedTask,
                Events?.DisposeAsync().AsTask() ?? Task.CompletedTask,
                DisposeWithTimeoutAsync(trimming),
                DisposeWithTimeoutAsync(maintenance),
                watches.DisposeAsync().AsTask(),
                Hashes.DisposeAsync().AsTask()
            )
            .ConfigureAwait(false);
        await node.DisposeAsync().ConfigureAwait(false);
        await ArchiveRest().ConfigureAwait(false);
        Scratch?.Dispose();
        metrics?.Dispose();
        Machine.Waiters.Close();
        isClosed = true;
    }

    private IReadOnlyList<string> Warnings()
    {
        IReadOnlyList<string> own = Certificates?.Warnings ?? [];
        if (Machine.Records.Damage.Warning is { } damage)
        {
            own = [damage, .. own];
        }

        if (maintenance.LacksMemory)
        {
            own = [.. own, NodeErrors.NoMemory(HistoryRoom.MemoryBytes).Text];
        }

        if (Machine.Current.Import is not null)
        {
            // Backups fail during an import too, so their problem is not reported separately.
            return [.. own, NodeErrors.ImportRuns];
        }

        return Archive is { } archive
            ? [.. own, .. new[] { archive.Warning(), archive.Damage, archive.KeyProblem }.OfType<string>()]
            : own;
    }

    /// <summary>
    /// Disposes of a part, but stops waiting for it after <see cref="PartTimeout"/>. The part may need the applier's
    /// lock, and the applier may hold that lock while its disk hangs.
    /// </summary>
    private Task DisposeWithTimeoutAsync(IAsyncDisposable part) =>
        DroppedErrors.AwaitAsync(part.DisposeAsync().AsTask().WaitAsync(PartTimeout), "finish a background task");
}
