using System.Diagnostics.Metrics;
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
/// The replica in this process, which all callers share: the node, its state, the tasks, reads and watches. Here it is
/// put together and closed; the other part has what a call asks of it. Who calls is checked in the layer above.
/// </summary>
internal sealed partial class StoreReplica : IAsyncDisposable
{
    private static readonly TimeSpan PartTimeout = TimeSpan.FromSeconds(2);

    private readonly IRaftNode node;
    private readonly IndexTrimming trimming;
    private readonly MaintenanceLoop maintenance;
    private readonly FeatureGate features;
    private readonly BoundedReads bounded;
    private readonly WatchDispatcher watches;
    private readonly StoreMetrics? metrics;
    private readonly RecentLoad? load;
    private readonly TimeProvider time;
    private int disposed;
    private volatile bool isClosed;

    /// <param name="node">The member of the cluster.</param>
    /// <param name="machine">Its state.</param>
    /// <param name="options">Copied and checked by the caller.</param>
    /// <param name="freeDiskBytes">Free bytes of the data directory's file system; null: nothing is on a disk.</param>
    /// <param name="time">The clock of what is done by time; null: the system's.</param>
    /// <param name="metrics">Told of writes, and disposed of with the replica; null: nothing is measured.</param>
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
        this.time = time ??= TimeProvider.System;
        features = new FeatureGate(node, ConfirmAsync);
        Machine = machine;
        Options = options;
        Reads = new LocalReads(machine);
        bounded = new BoundedReads(ConfirmAsync, time);
        Hashes = new HashQueue(Reads);
        Renewals = new LeaseRenewals(ProposeAsync);
        ClientSessions = new ClientSessions(node, options.RequestTimeout);
        ILogger log = (options.LoggerFactory ?? NullLoggerFactory.Instance).CreateLogger("Loom.Store");
        trimming = new IndexTrimming(machine, log);
        maintenance = new MaintenanceLoop(
            node,
            machine,
            options,
            (command, token) => ProposeCheckedAsync(command, null, token),
            Subscriptions,
            freeDiskBytes,
            AgreedDate,
            time,
            log
        );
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

    /// <summary>Reads the token of the cluster from the member; null: the options have it.</summary>
    public Func<string>? ClusterToken { get; init; }

    /// <summary>Told of writes, and closed with the replica; null: there are no reports.</summary>
    public WriteObserver? Observer { get; init; }

    /// <summary>The state.</summary>
    public LoomStateMachine Machine { get; }

    /// <summary>They stay as they were at the start.</summary>
    public LoomOptions Options { get; }

    /// <summary>The clock of callers and of backups. Its date is the one that the members agree on (T6).</summary>
    public TimeProvider Time { get; private set; }

    /// <summary>The scheduled backups, whose type lies on a higher layer. They end before the node closes.</summary>
    public IAsyncDisposable? Backups { get; set; }

    /// <summary>Why the scheduled backups fail. It gives null while they work, or if there are none.</summary>
    public Func<string?> BackupProblem { get; set; } = static () => null;

    /// <summary>Names the backup in which an observer has kept its old state. It gives null if there is none.</summary>
    public Func<string?> KeptCopy { get; init; } = static () => null;

    /// <inheritdoc cref="IRaftNode.Lineage"/>
    public Raft.Model.Lineage? Lineage => node.Lineage;

    /// <summary>When the newest scheduled backup began, and its keys. It gives null if there is none.</summary>
    public Func<(DateTimeOffset Began, long Keys)?> LastBackup { get; set; } = static () => null;

    /// <summary>Watches the certificates of the peer port, and closes with the replica. Null: it speaks cleartext.</summary>
    public CertificateMonitor? Certificates { get; init; }

    public LocalReads Reads { get; }

    /// <summary>Null: nothing is measured.</summary>
    public Meter? Meter => metrics?.Meter;

    public HashQueue Hashes { get; }

    public ClientSessions ClientSessions { get; }

    public AuditNotes Notes => maintenance.Notes;

    public MemberRpc Rpc => node.Rpc;

    /// <summary>The journal of events, which closes with the replica. Null: nothing is on a disk.</summary>
    public EventKeeper? Events { get; init; }

    /// <summary>The folder of an observer, which is deleted after the node has closed. Null: a member.</summary>
    public IDisposable? Scratch { get; init; }

    /// <summary>Renewals of leases by all callers, on their way to the log.</summary>
    public LeaseRenewals Renewals { get; private set; }

    /// <summary>Cluster time as well as this member can tell it, ns.</summary>
    public long ClusterTime => maintenance.ClusterTime;

    /// <inheritdoc cref="Erasure.ErasedRevision"/>
    public long ErasedRevision => maintenance.ErasedRevision;

    /// <summary>A consistent picture.</summary>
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
                Epoch = state.Epoch,
                Alarms = state.Alarms.All,
                LowDiskReason = maintenance.Refusal,
                QuotaBytes = maintenance.QuotaBytes,
                DiskFreeBytes = maintenance.FreeBytes,
                KeyCount = state.Index.LiveKeys,
                VersionCount = state.Versions,
                WatchCount = Machine.Watches.Count,
                SizeBytes = sizes.TotalBytes,
                SizeInUseBytes = sizes.InUseBytes,
                LiveBytes = Math.Max(0, sizes.InUseBytes - state.HistoryBytes),
                FaultTolerance = raft.Placement,
                Warnings = Warnings(),
                Damage = state.Records.Damage,
            };
        }
    }

    /// <summary>The reads and writes of the last minute.</summary>
    public LoadReport Load => load?.Report() ?? default;

    /// <summary>Null: nothing is measured.</summary>
    public WriteHistory? WriteHistory { get; }

    /// <summary>Closing has ended.</summary>
    public bool IsClosed => isClosed;

    /// <summary>What reports on this member to other members. It is disposed of with the replica; null: none.</summary>
    public IDisposable? Inspector { get; set; }

    /// <summary>Throws from the moment at which closing begins.</summary>
    public void ThrowIfClosed()
    {
        if (Volatile.Read(ref disposed) != 0)
        {
            throw Refusals.Closed();
        }
    }

    /// <inheritdoc cref="IRaftNode.LeaveAsync"/>
    public Task LeaveAsync() => node.LeaveAsync();

    /// <summary>Leaves. Then it transfers leadership, drains and closes within five seconds.</summary>
    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref disposed, 1) != 0 || isLent)
        {
            return;
        }

        // First: this member may lead meanwhile, and leases must still expire.
        await LeaveAsync().ConfigureAwait(false);
        bounded.Dispose();
        load?.Dispose();
        WriteHistory?.Dispose();
        Observer?.Dispose();
        Inspector?.Dispose();
        Certificates?.Dispose();

        // Side by side: on a disk that hangs each waits for its limit, and the node needs the rest of the five seconds.
        // Hashes end before the records that they read are closed. The node closes those with the machine, and only if
        // its applier has ended by then: nothing is freed here.
        await Task.WhenAll(
                Backups?.DisposeAsync().AsTask() ?? Task.CompletedTask,
                Events?.DisposeAsync().AsTask() ?? Task.CompletedTask,
                EndOrLeaveAsync(trimming),
                EndOrLeaveAsync(maintenance),
                watches.DisposeAsync().AsTask(),
                Hashes.DisposeAsync().AsTask()
            )
            .ConfigureAwait(false);
        await node.DisposeAsync().ConfigureAwait(false);
        Scratch?.Dispose();
        metrics?.Dispose();
        Machine.Waiters.Close();
        isClosed = true;
    }

    private IReadOnlyList<string> Warnings()
    {
        IReadOnlyList<string> own = Certificates?.Warnings ?? [];
        own = Machine.Records.Damage.Warning is { } damage ? [damage, .. own] : own;
        own = maintenance.LacksMemory ? [.. own, NodeErrors.NoMemory(HistoryRoom.MemoryBytes).Text] : own;
        own = KeptCopy() is { } kept ? [.. own, kept] : own;
        if (Machine.Current.Import is not null)
        {
            // Backups fail for the same reason.
            return [.. own, NodeErrors.ImportRuns];
        }

        return BackupProblem() is { } problem ? [.. own, problem] : own;
    }

    /// <summary>The part may wait for the applier's lock, and the applier may hang in its disk with that lock.</summary>
    private static async Task EndOrLeaveAsync(IAsyncDisposable part) =>
        await part.DisposeAsync()
            .AsTask()
            .WaitAsync(PartTimeout)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
}
