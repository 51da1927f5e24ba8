using System.Globalization;
using Loom.Core.Diagnostics;
using Loom.Core.Runtime;
using Loom.Core.Subscriptions;
using Loom.Raft;
using Loom.Store.Apply;
using Loom.Store.Commands;
using Loom.Store.Model;
using Loom.Store.State;
using Microsoft.Extensions.Logging;

namespace Loom.Store.Maintenance;

/// <summary>
/// Runs the periodic work of a replica, which no call triggers: it checks space, compacts history, expires leases and
/// maintains the table of tokens.
/// </summary>
/// <remarks>
/// <para><see cref="SpaceTask"/>, <see cref="AutoCompaction"/> and <see cref="LeaseTask"/> make the decisions. This
/// loop gives them the time and the free disk space four times a second, or once a second on an idle member, and
/// proposes what they ask for. Each has only one proposal under way at a time, so that a cluster without a quorum is
/// not flooded.</para>
/// <para>The timers and tasks are here, in the outermost layer, because the layers below must have none
/// (rule T2).</para>
/// </remarks>
internal sealed class MaintenanceLoop : IAsyncDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan LongestInterval = TimeSpan.FromSeconds(1);
    private const long QuietMilliseconds = 3000;
    private const long RetryMilliseconds = 1000;
    private const int MaxRoomSteps = 8;

    private readonly IRaftNode node;
    private readonly LoomStateMachine machine;
    private readonly Func<Command, CancellationToken, ValueTask<ProposalResult>> propose;
    private readonly Func<IReadOnlyList<SubscriptionReport>> subscriptions;
    private readonly Func<long>? freeBytes;
    private readonly TimeProvider time;
    private readonly ILogger log;
    private readonly SpaceTask space;
    private readonly LiveSettings settings;
    private readonly HistoryRoom history;
    private readonly AutoCompaction compaction = new();
    private readonly Func<long> date;
    private readonly SteadyDate steadyDate = new();
    private readonly LeaseExpiry leases;
    private readonly LeaseEviction eviction;
    private readonly LeaseWarning leaseWarning;
    private readonly TokenTask tokens;
    private readonly OfferTask offers;
    private readonly Erasure erasure;
    private readonly IndexBuilds builds;
    private readonly IndexUse indexUse;
    private readonly Lock gate = new();
    private readonly CancellationTokenSource closing = new();

    // A copy of the token, because calls that are under way may still need it after its source is disposed of.
    private readonly CancellationToken ending;
    private readonly TimeSpan quietInterval;
    private Task looking = Task.CompletedTask;
    private Task spacing = Task.CompletedTask;
    private Task compacting = Task.CompletedTask;
    private Task raising = Task.CompletedTask;
    private Task accusing = Task.CompletedTask;
    private long applied;
    private long appliedAt;
    private long accuseAt;
    private long spaceRetryAt;
    private bool saidLow;
    private volatile string? refusal;
    private long free = -1;

    /// <summary>
    /// Creates the loop that checks space, compacts old versions, and expires leases and tokens for one replica.
    /// </summary>
    /// <param name="node">The replica's Raft node.</param>
    /// <param name="machine">The replica's state machine.</param>
    /// <param name="options">The member's options, such as the quota, the minimum free disk space and the retention of
    /// history.</param>
    /// <param name="propose">Proposes a command, and bypasses the checks for which this loop supplies the data.</param>
    /// <param name="write">Proposes a command with all checks of a caller's write.</param>
    /// <param name="subscriptions">Returns the subscriptions, which may keep history from being compacted.</param>
    /// <param name="freeBytes">Returns the free bytes of the data directory's file system. It is null if the replica
    /// has no disk.</param>
    /// <param name="date">Returns the cluster's agreed date in milliseconds since 1970, or 0 while it is not
    /// known.</param>
    /// <param name="time">The host's clock.</param>
    /// <param name="log">Gets one message each time that puts start or stop being refused, and the other events of this
    /// work.</param>
    public MaintenanceLoop(
        IRaftNode node,
        LoomStateMachine machine,
        LoomOptions options,
        Func<Command, CancellationToken, ValueTask<ProposalResult>> propose,
        Func<Command, CancellationToken, ValueTask<ProposalResult>> write,
        Func<IReadOnlyList<SubscriptionReport>> subscriptions,
        Func<long>? freeBytes,
        Func<long> date,
        TimeProvider time,
        ILogger log
    )
    {
        this.node = node;
        this.machine = machine;
        this.propose = propose;
        this.subscriptions = subscriptions;
        this.freeBytes = freeBytes;
        this.date = date;
        this.time = time;
        this.log = log;
        settings = new LiveSettings(node, options, log);
        space = new SpaceTask(QuotaBytes, freeBytes is null ? 0 : options.MinFreeDiskBytes);
        history = new HistoryRoom(machine, settings, propose, CatchUpAsync, date, RevisionOfAge, log);
        leases = new LeaseExpiry(machine, options.HeartbeatInterval, propose, log);
        eviction = new LeaseEviction(node, machine.Heartbeats, propose, log);
        leaseWarning = new LeaseWarning(log);
        tokens = new TokenTask(machine, options.AuthTokenTimeToLive, propose, CatchUpAsync, log);
        DroppedErrors dropped = new(log);
        offers = new OfferTask(node, machine, dropped);
        erasure = new Erasure(node, machine, log);
        Notes = new AuditNotes(node, propose, time, dropped);
        ending = closing.Token;
        indexUse = new IndexUse(machine, propose, dropped);
        builds = new IndexBuilds(node, machine, history, write, log, ending);

        // Even an idle member must check the tokens six times within their TTL.
        long quietTicks = Math.Clamp(options.AuthTokenTimeToLive.Ticks / 6, Interval.Ticks, LongestInterval.Ticks);
        quietInterval = TimeSpan.FromTicks(quietTicks);
    }

    /// <summary>Proposes the notes for the audit feed, and retries those that could not be committed.</summary>
    public AuditNotes Notes { get; }

    /// <summary>The current quota in bytes, or 0 if there is none.</summary>
    public long QuotaBytes => settings.Now.EffectiveQuotaBytes;

    /// <summary>
    /// The free bytes of the data directory's file system at the last check, or -1 if they are not known.
    /// </summary>
    public long FreeBytes => Volatile.Read(ref free);

    /// <summary>
    /// Why this member refuses puts for lack of disk space, or null if it does not. Any thread may read it.
    /// </summary>
    public string? Refusal => refusal;

    /// <inheritdoc cref="HistoryRoom.LacksMemory"/>
    public bool LacksMemory => history.LacksMemory;

    public long SpareVersions => history.SpareVersions;

    /// <inheritdoc cref="HistoryRoom.CutsHistory"/>
    public bool CutsHistory => history.CutsHistory;

    /// <inheritdoc cref="HistoryRoom.WriteBudget"/>
    public WorkBudget WriteBudget => history.WriteBudget;

    /// <inheritdoc cref="Erasure.ErasedRevision"/>
    public long ErasedRevision => erasure.ErasedRevision;

    /// <summary>This member's estimate of the cluster time, in nanoseconds. Any thread may read it.</summary>
    public long ClusterTime => leases.ClusterTime(Now, node.Status);

    /// <summary>The dates by which the deadlines of leases are checked and set. Any thread may read them.</summary>
    public (long Earliest, long Latest) LeaseDates =>
        steadyDate.Read((long)BootTime.For(time).GetElapsedTime(0).TotalMilliseconds, date());

    /// <summary>Starts the loop. Its first check runs at once, and may already propose a command.</summary>
    public void Start()
    {
        machine.CatalogChanged = builds.Wake;
        looking = TickAsync(ending);
    }

    /// <summary>Returns whether a put that adds this many bytes fits into the quota. Any thread may call it.</summary>
    public bool FitsQuota(long cost) => history.Fits(cost);

    /// <summary>
    /// Drops old history until a put that adds this many bytes fits into the quota, and returns whether it then fits.
    /// Any thread may call it.
    /// </summary>
    public async ValueTask<bool> MakeRoomAsync(long cost)
    {
        // Repeat, because a compaction that is under way may be for a smaller write, and other writes may take the
        // space that it frees.
        for (int steps = 0; steps < MaxRoomSteps && !FitsQuota(cost); steps++)
        {
            await history.MakeRoomAsync(cost, ending).ConfigureAwait(false);
        }

        return FitsQuota(cost);
    }

    /// <summary>
    /// Raises the NOSPACE alarm for this member, after the quota has refused a put. Concurrent callers share one
    /// proposal. No alarm is raised if it would clear at once, because only this put is too large for the space that is
    /// left.
    /// </summary>
    /// <returns>A task that completes when the alarm is raised, or cannot be raised for now.</returns>
    public Task RaiseQuotaAlarmAsync()
    {
        lock (gate)
        {
            if (raising.IsCompleted)
            {
                bool isDue =
                    node.Status.Role != ReplicaRole.Observer
                    && !machine.Current.Alarms.Has(AlarmKind.NoSpace)
                    && machine.Current.Sizes.InUseBytes >= SpaceTask.ClearBelow(QuotaBytes)
                    && !closing.IsCancellationRequested;
                raising = isDue ? RaiseAsync() : Task.CompletedTask;
            }

            return raising;
        }
    }

    /// <summary>Stops the loop, and waits for its tasks. Proposals that are under way may still be applied.</summary>
    public async ValueTask DisposeAsync()
    {
        await closing.CancelAsync().ConfigureAwait(false);
        await looking.ConfigureAwait(false);
        Task last;
        lock (gate)
        {
            last = raising;
        }

        await Task.WhenAll(
                spacing,
                compacting,
                accusing,
                history.UnderWay,
                leases.UnderWay,
                eviction.UnderWay,
                tokens.UnderWay,
                builds.UnderWay,
                indexUse.UnderWay,
                Notes.UnderWay,
                last
            )
            .ConfigureAwait(false);
        closing.Dispose();
    }

    private async Task TickAsync(CancellationToken stop)
    {
        try
        {
            using PeriodicTimer timer = new(Interval, time);
            do
            {
                RaftNodeStatus raft = node.Status;
                Tick(raft, stop);
                TimeSpan interval = IsQuiet(raft) ? quietInterval : Interval;
                if (timer.Period != interval)
                {
                    timer.Period = interval;
                }
            } while (await timer.WaitForNextTickAsync(stop).ConfigureAwait(false));
        }
        catch (OperationCanceledException) { }
        // The replica keeps running after any error here, so its operator must learn which work has stopped.
        catch (Exception exception)
        {
            log.LogCritical(
                StoreEvents.MaintenanceFailed,
                exception,
                "Looking after space, history and leases has ended on this member: alarms are no longer raised or cleared, history is not compacted by itself, and while it leads no lease ends. Restart it."
            );
        }
    }

    /// <summary>
    /// Returns whether the loop may slow down, because nothing was applied for some seconds and no lease exists. At the
    /// full rate, the checks would be half of all the work of such a member.
    /// </summary>
    private bool IsQuiet(RaftNodeStatus raft)
    {
        if (raft.AppliedIndex != applied)
        {
            applied = raft.AppliedIndex;
            appliedAt = Now;
        }

        return applied > 0 && Now - appliedAt >= QuietMilliseconds && machine.Current.Leases == 0;
    }

    private void Tick(RaftNodeStatus raft, CancellationToken stop)
    {
        long now = Now;
        bool runs = raft.Failure is null && raft.ClusterId != 0;
        tokens.Tick(now, raft, stop);
        if (!runs)
        {
            return;
        }

        FollowSettings(raft.MemberId);
        Notes.Tick(raft, stop);
        offers.Tick(now, raft, stop);
        erasure.Tick();
        machine.Records.CheckFiles();
        StateGeneration state = machine.Current;

        // A placeholder is empty, so a leader would compact the history that subscriptions still need (rule S13).
        bool leads = raft.Leader == raft.MemberId && !raft.NoQuorum && !state.IsAwaited;
        history.Tick(raft, leads, stop);
        CheckSpace(now, raft, state, leads, stop);
        leases.Tick(now, LeaseDates.Earliest, raft, leads, stop);
        eviction.Tick(raft, stop);
        leaseWarning.Tick(now, state);
        builds.Wake();
        indexUse.Tick(now, date(), leads, stop);
        if (
            leads
            && raft.StatesDifferAt > 0
            && accusing.IsCompleted
            && now >= accuseAt
            && !state.Alarms.Has(AlarmKind.Corrupt)
        )
        {
            accuseAt = now + RetryMilliseconds;
            accusing = AccuseAsync(raft, stop);
        }

        if (leads && compacting.IsCompleted)
        {
            CompactIfDue(now, state, stop);
        }
    }

    private void CompactIfDue(long now, StateGeneration state, CancellationToken stop)
    {
        (TimeSpan, long) kept = (settings.Now.AutoCompactionPeriod, settings.Now.AutoCompactionRevisions);
        if (compaction.Tick(now, kept, state.Revision, state.CompactRevision, RevisionOfAge) is > 0 and long revision)
        {
            // Subscriptions hold back the history that they still need. HistoryRoom ignores them, so a subscription
            // cannot make a write fail. Their lag goes by dates, so a hold ends only if cluster time agrees.
            long allowed = subscriptions()
                .Where(one => one.HoldsHistory || RevisionOfAge((long)one.MaxLag.TotalMilliseconds) <= one.Revision)
                .Select(one => one.Revision)
                .Append(revision)
                .Min();

            // The subscriptions were not read if the state has left the memory meanwhile.
            if (allowed > Math.Max(0, state.CompactRevision) && machine.Current == state)
            {
                compacting = CompactAsync(allowed, stop);
            }
        }
    }

    private long RevisionOfAge(long milliseconds)
    {
        long then = (node.Status.LogTime / 1_000_000) - milliseconds;
        return machine.ReadTimes(times => times.RevisionAtClusterTime(then));
    }

    private void FollowSettings(MemberId self)
    {
        settings.Compare(self);
        space.QuotaBytes = QuotaBytes;
    }

    private void CheckSpace(long now, RaftNodeStatus raft, StateGeneration state, bool leads, CancellationToken stop)
    {
        long bytes = ReadFreeBytes();
        Volatile.Write(ref free, bytes == long.MaxValue ? -1 : bytes);
        SpaceOrders orders = space.Tick(
            new SpaceView
            {
                Self = raft.MemberId,
                Leads = leads,
                IsObserver = settings.Now.Seeds.Count > 0,
                Configuration = node.Configuration,
                Peers = raft.Peers,
                Alarms = state.Alarms,
                InUseBytes = state.Sizes.InUseBytes,
                LacksState = state.IsAwaited,
                MakesRoom = !history.UnderWay.IsCompleted,
                FreeBytes = bytes,
                Pause = raft.SpacePause,
            }
        );
        if (orders.Refusal != refusal)
        {
            Log(orders.Refusal, bytes);
            refusal = orders.Refusal;
        }

        saidLow &= !orders.HandOverTo.IsNone;
        if (spacing.IsCompleted && now >= spaceRetryAt && (orders.Alarms.Count > 0 || !orders.HandOverTo.IsNone))
        {
            spacing = CarryOutAsync(orders, stop);
        }
    }

    private long Now => (long)time.GetElapsedTime(0).TotalMilliseconds;

    private long ReadFreeBytes()
    {
        try
        {
            return freeBytes?.Invoke() ?? long.MaxValue;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException or ArgumentException)
        {
            // Unknown space does not count as low. The log and the record store report a full disk by themselves.
            return long.MaxValue;
        }
    }

    private async Task CarryOutAsync(SpaceOrders orders, CancellationToken stop)
    {
        // Transfer leadership first, because proposals that are under way here would be lost with it.
        if (!orders.HandOverTo.IsNone)
        {
            LogLowSpace();
            await TryAsync(async () =>
                    await node.TransferLeadershipAsync(orders.HandOverTo, stop).ConfigureAwait(false)
                )
                .ConfigureAwait(false);
        }

        foreach (AlarmCommand command in orders.Alarms)
        {
            await ProposeAsync(command, stop).ConfigureAwait(false);
        }

        // The alarm table or the next check shows whether this has worked. Pause, so that a failure is not retried at
        // every check.
        spaceRetryAt = Now + RetryMilliseconds;
    }

    /// <summary>
    /// Logs that this leader's disk is low. It logs only once, even if the transfer of leadership fails repeatedly.
    /// </summary>
    private void LogLowSpace()
    {
        if (!saidLow)
        {
            saidLow = true;
            log.LogWarning(
                StoreEvents.LeaderDiskLow,
                "The disk of this leader is low ({Free} bytes free): another member becomes the leader. Free space on that disk",
                FreeBytes
            );
        }
    }

    private Task RaiseAsync() =>
        ProposeAsync(new(Raises: true, new Alarm(AlarmKind.NoSpace, node.Status.MemberId, isAutomatic: true)), ending);

    private async Task ProposeAsync(AlarmCommand command, CancellationToken stop)
    {
        // NOSPACE stops the puts of all members, so catch up first. A member that lags may know an old quota or an old
        // state.
        bool isDue =
            command is not { Raises: true, Alarm.Kind: AlarmKind.NoSpace }
            || (
                await TryAsync(() => CatchUpAsync(stop).AsTask()).ConfigureAwait(false)
                && machine.Current.Sizes.InUseBytes >= SpaceTask.ClearBelow(QuotaBytes)
            );
        if (isDue && await TryAsync(() => propose(command, stop).AsTask()).ConfigureAwait(false))
        {
            Log(command);
        }
    }

    private async ValueTask CatchUpAsync(CancellationToken stop) =>
        await node.ReadIndexAsync(stop).ConfigureAwait(false);

    /// <summary>
    /// Raises the CORRUPT alarm, because the members' states differ and it is unknown which is right (rule S5). The
    /// alarm stops all writes until an operator has decided.
    /// </summary>
    private async Task AccuseAsync(RaftNodeStatus raft, CancellationToken stop)
    {
        AlarmCommand command = new(Raises: true, new Alarm(AlarmKind.Corrupt, raft.MemberId, isAutomatic: false));
        if (await TryAsync(async () => await propose(command, stop).ConfigureAwait(false)).ConfigureAwait(false))
        {
            log.LogCritical(
                StoreEvents.NoMajorityAgrees,
                "The members' data differs at entry {Index}, and no majority agrees: the alarm CORRUPT stops all writes. {Versions}Compare the members with: loom doctor --hashes. One at a time, move the data directory of a wrong member aside, and start it again. Then: loom alarm disarm",
                raft.StatesDifferAt,
                raft.VersionConflict is { } conflict ? conflict + " " : ""
            );
        }
    }

    private async Task CompactAsync(long revision, CancellationToken stop)
    {
        bool refused = false;
        bool done = await TryAsync(async () =>
            {
                try
                {
                    await propose(new CompactCommand(revision), stop).ConfigureAwait(false);
                }
                catch (LoomException exception) when (exception.Code == LoomErrorCode.Compacted)
                {
                    // Another caller has compacted as far already.
                    refused = true;
                }
            })
            .ConfigureAwait(false);

        if (done && !refused)
        {
            log.LogInformation(
                StoreEvents.Compacted,
                "History up to revision {Revision} is compacted (automatic)",
                revision
            );
        }
    }

    /// <summary>
    /// Runs an action, and returns false if it has failed for now and should be retried. It logs only at debug level,
    /// because a close or a lost quorum is reported elsewhere.
    /// </summary>
    private async Task<bool> TryAsync(Func<Task> act)
    {
        try
        {
            await act().ConfigureAwait(false);
            return true;
        }
        catch (Exception exception) when (exception is LoomException or RaftException or OperationCanceledException)
        {
            log.LogDebug(
                StoreEvents.MaintenanceRetried,
                exception,
                "A maintenance task was not done, and will be tried again"
            );
            return false;
        }
    }

    private void Log(string? why, long bytes)
    {
        if (why is null)
        {
            log.LogInformation(StoreEvents.PutsAccepted, "Puts are taken again: there is space");
        }
        else
        {
            log.LogWarning(
                StoreEvents.PutsRefused,
                "Puts are refused here: {Why} ({Free} bytes are free here). Free space on that disk; puts then work again",
                why,
                bytes == long.MaxValue ? "?" : bytes.ToString(CultureInfo.InvariantCulture)
            );
        }
    }

    private void Log(AlarmCommand command)
    {
        Alarm alarm = command.Alarm;
        string whose = node.Configuration.Find(alarm.MemberId)?.Name ?? alarm.MemberId.ToString();
        if (command.Raises)
        {
            log.LogWarning(
                StoreEvents.AlarmRaised,
                "Alarm {Kind} of {Member} is raised (state {InUse} bytes, quota {Quota}, {Free} bytes free)",
                alarm.Kind,
                whose,
                machine.Current.Sizes.InUseBytes,
                QuotaBytes,
                FreeBytes
            );
        }
        else
        {
            log.LogInformation(StoreEvents.AlarmOver, "Alarm {Kind} of {Member} is over", alarm.Kind, whose);
        }
    }
}
