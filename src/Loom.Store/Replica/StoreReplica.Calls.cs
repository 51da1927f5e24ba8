using System.Diagnostics;
using System.Runtime.CompilerServices;
using Loom.Core.Diagnostics;
using Loom.Core.Model;
using Loom.Core.Runtime;
using Loom.Raft;
using Loom.Raft.Model;
using Loom.Raft.Proposals;
using Loom.Store.Commands;
using Loom.Store.Diagnostics;
using Loom.Store.Maintenance;
using Loom.Store.Model;
using Loom.Store.Reads;
using Loom.Store.Rules;
using Loom.Store.Watch;

namespace Loom.Store.Replica;

/// <summary>
/// The way from a caller into Raft: <c>ProposeAsync</c> takes a write to the log, and <c>WaitAsync</c> holds a read
/// until the local state is fresh enough. Errors of Raft are translated here into exceptions whose message says what to
/// do.
/// </summary>
/// <remarks>
/// <para><b>A write.</b> Whatever reaches the log costs every member a flush, and cannot be taken back. So a write that
/// is too expensive, or that would fail anyway, is refused here first. It passes these steps:</para>
/// <list type="bullet">
/// <item><see cref="Check"/> tests the form of the command. The caller's rights are checked next, by
/// <c>CallerAccess</c>.</item>
/// <item><c>ProposeAsync</c> keeps other writers out of the tables of EF Core (<see cref="TableGuard"/>), bounds the
/// response, and lets the write wait for a turn or for stored values.</item>
/// <item><see cref="AdmitAsync"/> checks disk space, memory, the quota and the alarms.</item>
/// <item><see cref="SendToLogAsync"/> has <see cref="Send"/> encode the command and hand it to Raft, and waits
/// until this replica has applied it. Raft retries a lost proposal and applies it only once (rule P1). A write that
/// exceeds its first budget is sent again as a large write (StoreReplica.Work.cs).</item>
/// </list>
/// <para>These checks see only the local state, which may be stale. The decision that counts is made later by
/// <see cref="StoreMachine"/>, on every member, when the entry is applied.</para>
/// <para><b>A read.</b> Every read is served from the local state, by <see cref="LocalReads"/>. The consistency only
/// decides how long the read waits before that. A linearizable read must see every write that was acknowledged before
/// it started. So it passes a <i>read barrier</i>: it asks the leader for a read index, and waits until this replica
/// has applied that index (rule R1). A member that holds a read lease need not ask. It waits only for those writes that
/// it has already received and that may change the keys of the read (rule G7).</para>
/// </remarks>
internal sealed partial class StoreReplica
{
    private volatile bool hasCaughtUp;
    private volatile LeasedKeys leasedKeys = new("");

    /// <summary>
    /// True once a read barrier has passed, so that this replica has applied all that was committed before it started.
    /// </summary>
    public bool HasCaughtUp => hasCaughtUp;

    /// <summary>The index of the last log entry that this replica has applied.</summary>
    public long AppliedIndex => node.Status.AppliedIndex;

    /// <summary>The cluster time of the newest entry that this replica has, in nanoseconds (rule T5).</summary>
    public long LogTime
    {
        get
        {
            RaftNodeStatus raft = node.Status;
            return Math.Max(raft.LogTime, raft.ClusterTime);
        }
    }

    /// <summary>
    /// Looks up a login token by its digest and records the use. Returns null if the token is unknown or has expired.
    /// </summary>
    public KnownToken? UseToken(ReadOnlyMemory<byte> digest) =>
        Machine.Tokens.Use(
            digest,
            (long)time.GetElapsedTime(0).TotalMilliseconds,
            (long)Options.AuthTokenTimeToLive.TotalMilliseconds
        );

    /// <summary>
    /// Throws if the command is malformed, so that it could never succeed, or if the replica is closed.
    /// </summary>
    public void Check(Command command)
    {
        ThrowIfClosed();
        if (RequestChecks.CheckForm(command) is { } error)
        {
            throw Refusals.ToException(error);
        }
    }

    /// <summary>
    /// Proposes a command, and returns its result once this replica has applied it. The caller must have checked the
    /// command's form and the user's rights.
    /// </summary>
    /// <exception cref="LoomException">The command was refused, for example for lack of space or by an alarm, or its
    /// outcome is unknown.</exception>
    public ValueTask<ProposalResult> ProposeAsync(Command command, CancellationToken cancellationToken) =>
        ProposeAsync(command, null, cancellationToken);

    /// <summary>Proposes a command, and returns its result once this replica has applied it.</summary>
    /// <param name="command">A command whose form and rights have been checked.</param>
    /// <param name="write">The session and sequence number that a client has given the write, or null to use this
    /// member's session.</param>
    /// <param name="cancellationToken">Stops the waiting. A write that was already sent may still be applied.</param>
    public ValueTask<ProposalResult> ProposeAsync(
        Command command,
        ClientWrite? write,
        CancellationToken cancellationToken
    ) =>
        isLent
            ? ProposeUnlessPausedAsync(command, write, cancellationToken)
            : RunChecksAsync(command, write, cancellationToken);

    private ValueTask<ProposalResult> RunChecksAsync(
        Command command,
        ClientWrite? write,
        CancellationToken cancellationToken
    )
    {
        // A replica that has just started may know none of the tables yet.
        bool mayBeRefused = hasCaughtUp
            ? !TableGuard.FindRefused(command, Machine.Current.Catalog).IsEmpty
            : TableGuard.MayWriteTable(command);
        return mayBeRefused
            ? GuardTablesAsync(command, write, cancellationToken)
            : PrepareAsync(command, write, cancellationToken);
    }

    /// <summary>
    /// Refuses a write to a table by the newest catalog, and proposes any other (rule X10). The caller may have deleted
    /// its database at another member a moment ago, so the local catalog alone never refuses.
    /// </summary>
    private async ValueTask<ProposalResult> GuardTablesAsync(
        Command command,
        ClientWrite? write,
        CancellationToken cancellationToken
    )
    {
        await ConfirmAsync(cancellationToken).ConfigureAwait(false);
        return TableGuard.FindRefused(command, Machine.Current.Catalog) is { IsEmpty: false } table
            ? throw Refusals.OfTable(table)
            : await PrepareAsync(command, write, cancellationToken).ConfigureAwait(false);
    }

    private ValueTask<ProposalResult> PrepareAsync(
        Command command,
        ClientWrite? write,
        CancellationToken cancellationToken
    )
    {
        Observer?.Writers.Sample(command);
        RequireResponseSize(command);
        if (command is TransactionCommand { Transaction.Turn: { WantsPlace: true } join })
        {
            return JoinTurnsAsync(command, join, write, cancellationToken);
        }

        // If another process has its turn at these keys, this write waits so as not to make it conflict (rule X5).
        Task? turn = Machine.Turns.HoldBack(command, cancellationToken);
        if (turn is not null || ReadsBeforeApply.AreNeeded(command))
        {
            return ReadAheadAsync(command, write, turn ?? Task.CompletedTask, cancellationToken);
        }

        return AdmitAsync(command, write, cancellationToken);
    }

    /// <summary>
    /// Proposes a write after two checks. It waits for <paramref name="turn"/>, during which another process may change
    /// the same keys, and reads the stored values on which the outcome depends. An entry that needs a lost value would
    /// stop the applier of every member, so it must fail here and never reach the log (rule S9).
    /// </summary>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<ProposalResult> ReadAheadAsync(
        Command command,
        ClientWrite? write,
        Task turn,
        CancellationToken cancellationToken
    )
    {
        await turn.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        long work = await Reads
            .ReadBeforeProposalAsync(command, maintenance.WriteBudget.Bytes, cancellationToken)
            .ConfigureAwait(false);
        Command measured = work > ReadsBeforeApply.SmallBytes ? command with { LargeTries = 1 } : command;
        return await AdmitAsync(measured, write, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>
    /// Proposes a command at once if there is space and no alarm or import stops it, which is the usual case. Otherwise
    /// it takes the slow path, which may still make room.
    /// </summary>
    private ValueTask<ProposalResult> AdmitAsync(
        Command command,
        ClientWrite? write,
        CancellationToken cancellationToken
    )
    {
        long cost = SpaceCost.Of(command);
        long reserve = command is TransactionCommand { Transaction: var own }
            ? Backlog.ReserveFor(own, maintenance.QuotaBytes)
            : 0;
        bool fits = cost == 0 || HasSpace(cost + reserve);
        if (fits && Stops(command) == 0)
        {
            return SendToLogAsync(command, write, cancellationToken);
        }

        return MakeRoomAsync(command, write, cost, reserve, cancellationToken);
    }

    /// <summary>
    /// The slow path of <see cref="AdmitAsync"/>: tries to make room, and checks that an alarm is still active. It
    /// proposes the command if the obstacle has gone, and otherwise throws.
    /// </summary>
    private async ValueTask<ProposalResult> MakeRoomAsync(
        Command command,
        ClientWrite? write,
        long cost,
        long reserve,
        CancellationToken cancellationToken
    )
    {
        if (cost > 0)
        {
            await RequireSpaceAsync(cost, reserve).ConfigureAwait(false);
        }

        if (Stops(command) != 0)
        {
            // The caller may have disarmed the alarm at another member a moment ago. After a read barrier our answer is
            // as reliable as that of apply, and the barrier costs no log entry.
            await WaitAsync(ReadConsistency.Linearizable, cancellationToken).ConfigureAwait(false);
            LoomErrorCode stop = Stops(command);
            if (stop != 0)
            {
                throw stop == LoomErrorCode.NotInitialized ? NodeErrors.Importing() : RefusalOf(stop);
            }
        }

        return await SendToLogAsync(command, write, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>
    /// Waits until a local read of any part of the state has the given consistency. Await the result only once.
    /// </summary>
    public ValueTask WaitAsync(ReadConsistency consistency, CancellationToken cancellationToken) =>
        WaitAsync(consistency, default, cancellationToken);

    /// <summary>
    /// Waits until a local read of the keys in <paramref name="scope"/> has the given consistency. Await the result
    /// only once.
    /// </summary>
    public ValueTask WaitAsync(ReadConsistency consistency, ReadScope scope, CancellationToken cancellationToken)
    {
        ThrowIfClosed();
        if (isLent && !consistency.IsLocal && WaitWhilePausedAsync(cancellationToken) is { IsCompleted: false } pause)
        {
            return WaitAfterPauseAsync(pause, consistency, scope, cancellationToken);
        }

        if (consistency.MaxAge is { } maxAge)
        {
            return bounded.WaitAsync(maxAge, cancellationToken);
        }

        if (!consistency.IsLinearizable)
        {
            return consistency.IsLocal || Machine.Revision >= consistency.MinimumRevision.Number
                ? ValueTask.CompletedTask
                : WaitForRevisionAsync(consistency.MinimumRevision.Number, cancellationToken);
        }

        if (consistency.Scope is { } ranges)
        {
            scope = new ReadScope(ranges);
        }

        // A new replica uses no lease until it has passed one barrier. The lease may show no pending write to these
        // keys while the replica still lacks other entries, and only a barrier proves that its state is complete.
        if (TakeReadLease(scope) is not { } lease || !hasCaughtUp || cancellationToken.IsCancellationRequested)
        {
            metrics?.Reads.Add(ReadPath.Leader);
            return ConfirmAsync(cancellationToken);
        }

        long index = scope.IndexBy(lease);
        if (index == 0)
        {
            metrics?.Reads.Add(ReadPath.Lease);
            return ValueTask.CompletedTask;
        }

        metrics?.Reads.Add(ReadPath.LeaseAfterWait);
        return BarrierAsync(lease, index, cancellationToken);
    }

    /// <summary>
    /// Passes a read barrier through the leader, and never asks for a read lease. Writes wait for each holder of a
    /// lease, so health checks use this method to keep an idle member from slowing writes.
    /// </summary>
    public ValueTask ConfirmAsync(CancellationToken cancellationToken)
    {
        ThrowIfClosed();
        return BarrierAsync(lease: null, 0, cancellationToken);
    }

    /// <summary>
    /// Raises the alarm LOSTWRITES, which records that another member holds acknowledged writes that the cluster has
    /// lost (rule E16).
    /// </summary>
    public async Task RaiseLostWritesAsync(MemberId holder, CancellationToken cancellationToken)
    {
        if (holder != node.Status.MemberId)
        {
            AlarmCommand command = new(Raises: true, new Alarm(AlarmKind.LostWrites, holder, isAutomatic: false));
            _ = await SendToLogAsync(command, null, cancellationToken).ConfigureAwait(false);
        }
    }

    public async ValueTask TransferLeadershipAsync(MemberId target, CancellationToken cancellationToken)
    {
        try
        {
            await node.TransferLeadershipAsync(target, cancellationToken).ConfigureAwait(false);
        }
        catch (RaftException exception)
        {
            throw NodeErrors.Translate(exception, isWrite: false, cancellationToken);
        }
    }

    public async ValueTask<Configuration> ChangeMembersAsync(
        MembershipChange change,
        CancellationToken cancellationToken
    )
    {
        try
        {
            return await node.ChangeMembersAsync(change, cancellationToken).ConfigureAwait(false);
        }
        catch (RaftException exception)
        {
            throw NodeErrors.Translate(exception, isWrite: true, cancellationToken);
        }
    }

    /// <summary>Captures a snapshot of the current state, for a backup.</summary>
    public async ValueTask<RaftSnapshot> CaptureAsync(CancellationToken cancellationToken)
    {
        // This throws if the state is unfit for a backup: it differs from that of the majority (rule S5), it has not
        // arrived yet (rule S4), or it is half imported.
        _ = Machine.ServingKeys;
        try
        {
            return await node.CaptureSnapshotAsync(cancellationToken).ConfigureAwait(false);
        }
        catch (RaftException exception)
        {
            throw NodeErrors.Translate(exception, isWrite: false, cancellationToken);
        }
    }

    /// <summary>
    /// Returns the read lease that may serve this read, or null if there is none. Leases may be limited to key
    /// prefixes, and those can change at any moment. So the node returns a lease only if it is for exactly the prefixes
    /// against which the read was checked (rule G9).
    /// </summary>
    private ReadLease? TakeReadLease(ReadScope scope)
    {
        string prefixes = node.Configuration.ReadLeaseScope;
        LeasedKeys leased = leasedKeys;
        if (leased.Text != prefixes)
        {
            leased = new LeasedKeys(prefixes);
            leasedKeys = leased;
        }

        return scope.IsWithin(leased) ? node.TakeReadLease(prefixes) : null;
    }

    /// <summary>
    /// Waits until this replica has applied all that a linearizable read must see. Without a lease, the leader names
    /// that index. With a lease, it is <paramref name="index"/>.
    /// </summary>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder))]
    private async ValueTask BarrierAsync(ReadLease? lease, long index, CancellationToken cancellationToken)
    {
        try
        {
            if (lease is null)
            {
                await node.ReadIndexAsync(cancellationToken).ConfigureAwait(false);
            }
            else
            {
                await node.WaitForAsync(lease, index, cancellationToken).ConfigureAwait(false);
            }
        }
        catch (RaftException exception)
        {
            throw Translate(exception, isWrite: false, cancellationToken);
        }

        if (!hasCaughtUp)
        {
            // The replica now has all that was committed, so it has a state to serve, even if it is still a learner.
            Machine.HasState = null;
            hasCaughtUp = true;
        }
    }

    /// <summary>
    /// Turns an error of Raft into the exception for the caller. The usual advice for a missing quorum is meant for a
    /// member, so an observer reports instead what the members have told it.
    /// </summary>
    private Exception Translate(RaftException exception, bool isWrite, CancellationToken cancellationToken) =>
        exception.Code == RaftErrorCode.NoQuorum
        && node.Status is { IsObserver: true, ClusterId: not 0, Problem: { } problem }
            ? NodeErrors.NoSource(problem, exception, isWrite)
            : NodeErrors.Translate(exception, isWrite, cancellationToken);

    /// <summary>
    /// Returns the code with which an active alarm or a running import refuses the command, or 0 if neither does.
    /// </summary>
    private LoomErrorCode Stops(Command command)
    {
        LoomErrorCode byAlarm = AlarmRule.Stops(Machine.Current.Alarms, command);
        return byAlarm != 0 ? byAlarm : ImportRule.Stops(Machine.Current.Import, command);
    }

    /// <summary>
    /// Creates the exception for a refusal. NoSpace has several causes, so this member looks at its alarms to name the
    /// right one.
    /// </summary>
    private LoomException RefusalOf(LoomErrorCode code)
    {
        Alarm[] alarms =
            code == LoomErrorCode.NoSpace
                ? [.. Machine.Current.Alarms.All.Where(one => one.Kind == AlarmKind.NoSpace)]
                : [];
        return alarms.Length == 0
            ? Refusals.ToException(code)
            : NodeErrors.NoSpaceAlarm(
                Array.TrueForAll(alarms, one => one.IsAutomatic),
                Machine.Current.Sizes.InUseBytes,
                maintenance.QuotaBytes
            );
    }

    private bool HasSpace(long cost) =>
        maintenance.Refusal is null && !maintenance.LacksMemory && maintenance.FitsQuota(cost);

    /// <summary>
    /// Throws unless the disks, the memory and the quota all have room for a write (rule S6). If the quota is full, it
    /// first tries to make room by compaction, and raises the alarm NOSPACE if that fails. Apply then refuses such
    /// writes wherever they were proposed (rule T4).
    /// </summary>
    /// <param name="cost">The bytes by which the write may enlarge the state.</param>
    /// <param name="reserve">The bytes of the quota that the write must leave free (see <c>Backlog</c>).</param>
    private async ValueTask RequireSpaceAsync(long cost, long reserve)
    {
        if (maintenance.Refusal is { } refusal)
        {
            throw NodeErrors.NoDisk(refusal);
        }

        if (maintenance.LacksMemory)
        {
            throw NodeErrors.NoMemory(HistoryRoom.MemoryBytes);
        }

        if (
            !maintenance.FitsQuota(cost + reserve)
            && !await maintenance.MakeRoomAsync(cost + reserve).ConfigureAwait(false)
        )
        {
            // A write that must leave a reserve, such as an enqueue, raises no alarm. The alarm would also stop the
            // writes that drain the backlog.
            if (reserve > 0)
            {
                throw Backlog.NoRoom(Machine.Current.Sizes.InUseBytes, maintenance.QuotaBytes);
            }

            await maintenance.RaiseQuotaAlarmAsync().ConfigureAwait(false);
            throw NodeErrors.QuotaReached(Machine.Current.Sizes.InUseBytes, cost, maintenance.QuotaBytes);
        }
    }

    /// <summary>
    /// Proposes a command without checking the disk space or the quota, waits until it is applied here, and records
    /// metrics and a trace. If the state machine has refused the command, the refusal is thrown.
    /// </summary>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<ProposalResult> SendToLogAsync(
        Command command,
        ClientWrite? write,
        CancellationToken cancellationToken
    )
    {
        await features.RequireAsync(command, cancellationToken).ConfigureAwait(false);

        bool isLarge = command.LargeTries > 0 || write?.IsLarge == true;
        using Activity? activity = StoreTelemetry.Activities.StartActivity("loom.write");
        _ = activity?.SetTag("loom.command", command.GetType().Name);
        long started = metrics is null ? 0 : time.GetTimestamp();
        ProposalResult response;
        int bytes = 0;
        try
        {
            using IDisposable? permit = await AwaitBudgetAsync(command, isLarge, cancellationToken)
                .ConfigureAwait(false);
            using IDisposable? room = SpaceCost.Of(command) is > PayloadBytes.SmallBytes and long cost
                ? await payloadBytes.EnterAsync(command.Caller?.User, cost, cancellationToken).ConfigureAwait(false)
                : null;
            response = await Send(command, write, isLarge, out bytes, cancellationToken).ConfigureAwait(false);
        }
        catch (RaftException exception)
        {
            metrics?.Failed(exception.Outcome);
            Observer?.Failed(command, bytes, exception, activity);
            _ = activity?.SetStatus(ActivityStatusCode.Error, exception.Message);
            throw Translate(exception, isWrite: true, cancellationToken);
        }

        if (started != 0)
        {
            metrics!.Written(time.GetElapsedTime(started));
        }

        Observer?.Written(command, bytes, response, activity);
        if (response.Outcome.Code != 0)
        {
            return await RetryAsLargeAsync(command, write, response.Outcome, cancellationToken).ConfigureAwait(false);
        }

        // The write was applied, but this replica could not build its response.
        if (response.Result is LoomException noResponse)
        {
            throw noResponse;
        }

        return response;
    }

    /// <summary>
    /// Returns the date that the members agree on, in milliseconds since 1970, or 0 if this member does not know it yet
    /// (rule T6).
    /// </summary>
    private long AgreedDate() => StoreTime.IsAgreed(Time) ? Math.Max(0, Time.GetUtcNow().ToUnixTimeMilliseconds()) : 0;

    /// <inheritdoc cref="Maintenance.MaintenanceLoop.LeaseDates"/>
    public (long Earliest, long Latest) LeaseDates => maintenance.LeaseDates;

    /// <inheritdoc cref="FeatureGate.Level"/>
    public int Level => features.Level;

    /// <summary>Calls a function with the dates of the revisions, corrected by the present date (rule T7).</summary>
    public T ReadDates<T>(Func<State.RevisionTimes, T> read)
    {
        long date = AgreedDate();
        long clusterTime = LogTime / 1_000_000;
        return Machine.ReadTimes(times => read(times.AsOf(date, clusterTime)));
    }

    /// <summary>
    /// Encodes a command and hands it to Raft. If possible, the write shares a log entry with other writes that are
    /// waiting (rule P7).
    /// </summary>
    private ValueTask<ProposalResult> Send(
        Command command,
        ClientWrite? write,
        bool isLarge,
        out int bytes,
        CancellationToken cancellationToken
    )
    {
        // A command that needs no space, such as a delete, is admitted from a reserve when all else is full (rule S6).
        bool isReserved = SpaceCost.Of(command) == 0;

        // An expiry must not wait behind large writes, and the leader has only one under way.
        bool isFirstTry = !isLarge && command is not LeaseExpireCommand;
        int level = features.Level;
        ReadOnlySpan<byte> payload = CommandWriter.Write(
            command,
            AgreedDate(),
            maintenance.WriteBudget,
            isFirstTry,
            level
        );
        bytes = payload.Length - CommandWriter.TrailerBytes(level);

        // The size limit is meant for callers. A small limit must not keep leases from expiring.
        if (bytes > Options.MaxRequestBytes && command is not LeaseExpireCommand)
        {
            throw NodeErrors.TooLarge(bytes, Options.MaxRequestBytes);
        }

        // A group needs its own entry, because the audit feed numbers its transactions in the same way as the writes of
        // a shared entry.
        bool isGroup = command is TransactionCommand { Transaction.IsGroup: true };
        if (write is null && !isGroup && !isLarge && CommandWriter.MayShare(payload))
        {
            return node.ShareAsync(payload, isReserved, cancellationToken);
        }

        ProposalBody body = new(payload);
        if (write is not null)
        {
            return write.ProposeAsync(node, body, isReserved);
        }

        return node.ProposeAsync(body, isReserved, cancellationToken);
    }

    /// <summary>Waits until this replica has published a revision, but no longer than the request timeout.</summary>
    private async ValueTask WaitForRevisionAsync(long revision, CancellationToken cancellationToken)
    {
        RevisionWait wait = Machine.Waiters.Wait(revision) ?? throw NodeErrors.TooManyWaiters(RevisionWaiters.Limit);
        try
        {
            // Check again. If the revision was published just before we registered, nothing would release this wait.
            if (Machine.Revision < revision)
            {
                await wait.Task.WaitAsync(Options.RequestTimeout, cancellationToken).ConfigureAwait(false);
            }

            Machine.History.ThrowIfEnded();
        }
        catch (TimeoutException)
        {
            throw NodeErrors.RevisionNotReached(revision, Machine.Revision, Options.RequestTimeout);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            throw Refusals.Closed();
        }
        finally
        {
            Machine.Waiters.Abandon(wait);
        }
    }
}
