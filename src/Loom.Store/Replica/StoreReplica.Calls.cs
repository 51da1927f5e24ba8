using System.Diagnostics;
using System.Runtime.CompilerServices;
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
/// What a call asks of the replica: <see cref="Check"/>, <see cref="ProposeAsync(Command, CancellationToken)"/> and <c>WaitAsync</c>. Faults
/// of the node become exceptions here, with what to do in the message.
/// </summary>
internal sealed partial class StoreReplica
{
    private volatile bool hasCaughtUp;
    private volatile LeasedKeys leasedKeys = new("");

    /// <summary>What was committed before this replica began is applied here.</summary>
    public bool HasCaughtUp => hasCaughtUp;

    /// <summary>The log's index up to which this replica has applied.</summary>
    public long AppliedIndex => node.Status.AppliedIndex;

    /// <summary>The cluster time of the newest entry that this replica has, in ns (T5).</summary>
    public long LogTime => node.Status is var raft ? Math.Max(raft.LogTime, raft.ClusterTime) : 0;

    /// <summary>The token with this digest, which is used now; null: there is none, or its time is over.</summary>
    public KnownToken? UseToken(ReadOnlyMemory<byte> digest) =>
        Machine.Tokens.Use(
            digest,
            (long)time.GetElapsedTime(0).TotalMilliseconds,
            (long)Options.AuthTokenTimeToLive.TotalMilliseconds
        );

    /// <summary>Refuses a command that can never work, and every command once the replica is closed.</summary>
    public void Check(Command command)
    {
        ThrowIfClosed();
        if (RequestChecks.CheckForm(command) is { } error)
        {
            throw Refusals.ToException(error);
        }
    }

    /// <summary>Proposes a command that was checked and permitted, if there is space and no alarm stops it.</summary>
    public ValueTask<ProposalResult> ProposeAsync(Command command, CancellationToken cancellationToken) =>
        ProposeAsync(command, null, cancellationToken);

    /// <summary>As above. With <paramref name="write"/>, it is proposed in the session of a client.</summary>
    public ValueTask<ProposalResult> ProposeAsync(
        Command command,
        ClientWrite? write,
        CancellationToken cancellationToken
    )
    {
        Observer?.Writers.Sample(command);
        if (!Reads.IsAffordable(command))
        {
            throw NodeErrors.RequestTooExpensive(RequestWork.MaxKeys, RequestWork.MaxBytes);
        }

        if (
            WriteResponseSize.MostOf(command) is > 0 and long most
            && WriteResponseSize.Weigh(command, Machine.Current.View) is var bytes
            && bytes > most
        )
        {
            throw NodeErrors.ResponseTooLarge(bytes, most);
        }

        if (command is TransactionCommand { Transaction.Turn: { IsJoin: true } join })
        {
            return JoinTurnsAsync(command, join, write, cancellationToken);
        }

        Task? turn = Machine.Turns.HoldBack(command, cancellationToken);
        return turn is not null || CommandWriter.ReadsValues(command)
            ? ProposeIfReadableAsync(command, write, turn ?? Task.CompletedTask, cancellationToken)
            : AdmitAsync(command, write, cancellationToken);
    }

    /// <summary>An entry that needs a lost value would stop every member's applier. So it must not reach the log (S9).</summary>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<ProposalResult> ProposeIfReadableAsync(
        Command command,
        ClientWrite? write,
        Task turn,
        CancellationToken cancellationToken
    )
    {
        await turn.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await Reads.ReadDecidingAsync(command, cancellationToken).ConfigureAwait(false);
        return await AdmitAsync(command, write, cancellationToken).ConfigureAwait(false);
    }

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
        return (cost == 0 || HasSpace(cost + reserve)) && Stops(command) == 0
            ? ProposeCheckedAsync(command, write, cancellationToken)
            : ProposeIfAdmittedAsync(command, write, cost, reserve, cancellationToken);
    }

    /// <summary>There is no space, or an alarm: that may end, and else the caller is told.</summary>
    private async ValueTask<ProposalResult> ProposeIfAdmittedAsync(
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
            // It may have been disarmed where the caller comes from: asked through the quorum, which costs the log
            // nothing, the response is as good as that of an entry.
            await WaitAsync(ReadConsistency.Linearizable, cancellationToken).ConfigureAwait(false);
            LoomErrorCode stop = Stops(command);
            if (stop != 0)
            {
                throw stop == LoomErrorCode.NotInitialized ? NodeErrors.Importing() : RefusalOf(stop);
            }
        }

        return await ProposeCheckedAsync(command, write, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Waits until a local read of the whole state gives what the consistency promises. To be awaited once.</summary>
    public ValueTask WaitAsync(ReadConsistency consistency, CancellationToken cancellationToken) =>
        WaitAsync(consistency, default, cancellationToken);

    /// <summary>Waits until a local read of these keys gives what the consistency promises. To be awaited once.</summary>
    public ValueTask WaitAsync(ReadConsistency consistency, ReadScope scope, CancellationToken cancellationToken)
    {
        ThrowIfClosed();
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

        scope = consistency.Scope is { } ranges ? new ReadScope(ranges) : scope;

        // A lease may name no entry for these keys while this replica still lacks others. Only a barrier shows it whole.
        if (TakeReadLease(scope) is not { } lease || !hasCaughtUp || cancellationToken.IsCancellationRequested)
        {
            metrics?.Reads.Add(ReadPath.Leader);
            return ConfirmAsync(cancellationToken);
        }

        long index = scope.IndexBy(lease);
        metrics?.Reads.Add(index == 0 ? ReadPath.Lease : ReadPath.LeaseAfterWait);
        return index == 0 ? ValueTask.CompletedTask : BarrierAsync(lease, index, cancellationToken);
    }

    /// <summary>
    /// A barrier through the leader, which asks for no read lease. A health check uses it, so that an idle member
    /// slows no write.
    /// </summary>
    public ValueTask ConfirmAsync(CancellationToken cancellationToken)
    {
        ThrowIfClosed();
        return BarrierAsync(lease: null, 0, cancellationToken);
    }

    /// <summary>Records in the replicated state that another member holds writes which the cluster has lost (E16).</summary>
    public async Task RaiseLostWritesAsync(MemberId holder, CancellationToken cancellationToken)
    {
        if (holder != node.Status.MemberId)
        {
            AlarmCommand command = new(Raises: true, new Alarm(AlarmKind.LostWrites, holder, isAutomatic: false));
            _ = await ProposeCheckedAsync(command, null, cancellationToken).ConfigureAwait(false);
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

    /// <summary>The state as it is now, for a backup.</summary>
    public async ValueTask<RaftSnapshot> CaptureAsync(CancellationToken cancellationToken)
    {
        // A state that was found to differ is no backup (S5), nor is one that is still to come (S4).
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
    /// Returns the lease that may serve this read, or null. The prefixes may change at any moment, so the node gives only
    /// a lease for exactly those against which the read was checked (G9).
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

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder))]
    private async ValueTask BarrierAsync(ReadLease? lease, long index, CancellationToken cancellationToken)
    {
        try
        {
            _ = lease is null
                ? await node.ReadIndexAsync(cancellationToken).ConfigureAwait(false)
                : await node.WaitForAsync(lease, index, cancellationToken).ConfigureAwait(false);
        }
        catch (RaftException exception)
        {
            throw Translate(exception, isWrite: false, cancellationToken);
        }

        if (!hasCaughtUp)
        {
            // It holds all that was committed, so it has a state, also while it is still a learner.
            Machine.HasState = null;
            hasCaughtUp = true;
        }
    }

    /// <summary>The usual advice without a quorum is for a member. An observer knows what the members have told it.</summary>
    private Exception Translate(RaftException exception, bool isWrite, CancellationToken cancellationToken) =>
        exception.Code == RaftErrorCode.NoQuorum
        && node.Status is { IsObserver: true, ClusterId: not 0, Problem: { } problem }
            ? NodeErrors.NoSource(problem, exception, isWrite)
            : NodeErrors.Translate(exception, isWrite, cancellationToken);

    private LoomErrorCode Stops(Command command) =>
        AlarmRule.Stops(Machine.Current.Alarms, command) is not 0 and var alarm
            ? alarm
            : ImportRule.Stops(Machine.Current.Import, command);

    /// <summary>The code NoSpace has several causes, and this member knows which one it is.</summary>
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
    /// Before the log gets longer by a put (S6): the disks, then the quota. An alarm stops it in apply all the same,
    /// wherever it was proposed (T4).
    /// </summary>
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
            // An alarm would also stop the writes that drain the backlog.
            if (reserve > 0)
            {
                throw Backlog.NoRoom(Machine.Current.Sizes.InUseBytes, maintenance.QuotaBytes);
            }

            await maintenance.RaiseQuotaAlarmAsync().ConfigureAwait(false);
            throw NodeErrors.QuotaReached(Machine.Current.Sizes.InUseBytes, cost, maintenance.QuotaBytes);
        }
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<ProposalResult> ProposeCheckedAsync(
        Command command,
        ClientWrite? write,
        CancellationToken cancellationToken
    )
    {
        int history = ((command as TransactionCommand)?.Transaction.History ?? Machine.History).Number;
        await features.RequireAsync(command, cancellationToken).ConfigureAwait(false);

        using Activity? activity = StoreTelemetry.Activities.StartActivity("loom.write");
        _ = activity?.SetTag("loom.command", command.GetType().Name);
        long began = metrics is null ? 0 : time.GetTimestamp();
        ProposalResult response;
        int bytes = 0;
        try
        {
            response = await Send(command, write, history, out bytes, cancellationToken).ConfigureAwait(false);
        }
        catch (RaftException exception)
        {
            metrics?.Failed(exception.Outcome);
            Observer?.Failed(command, bytes, exception, activity);
            _ = activity?.SetStatus(ActivityStatusCode.Error, exception.Message);
            throw Translate(exception, isWrite: true, cancellationToken);
        }

        if (began != 0)
        {
            metrics!.Written(time.GetElapsedTime(began));
        }

        Observer?.Written(command, bytes, response, activity);
        return response.Outcome.Code != 0 ? throw RefusalOf((LoomErrorCode)response.Outcome.Code)
            : response.Result is LoomException damage ? throw NodeErrors.ResponseDamaged(damage)
            : response;
    }

    /// <summary>The date of the cluster in milliseconds since 1970, or 0 if this member does not know it yet (T6).</summary>
    private long AgreedDate() => StoreTime.IsAgreed(Time) ? Math.Max(0, Time.GetUtcNow().ToUnixTimeMilliseconds()) : 0;

    private ValueTask<ProposalResult> Send(
        Command command,
        ClientWrite? write,
        int history,
        out int bytes,
        CancellationToken cancellationToken
    )
    {
        bool isReserved = SpaceCost.Of(command) == 0;
        long date = AgreedDate();
        ReadOnlySpan<byte> payload = CommandWriter.Write(command, date);
        bytes = payload.Length - (date > 0 ? CommandWriter.DateBytes : 0);

        // The limit is for callers. A small one must not keep leases from ending.
        if (bytes > Options.MaxRequestBytes && command is not LeaseExpireCommand)
        {
            throw NodeErrors.TooLarge(bytes, Options.MaxRequestBytes);
        }

        // The audit feed numbers the transactions of a group as it does the writes of a shared entry.
        bool isGroup = command is TransactionCommand { Transaction.IsGroup: true };
        if (write is null && !isGroup && CommandWriter.MayShare(payload))
        {
            return node.ShareAsync(payload, isReserved, history, cancellationToken);
        }

        ProposalBody body = new(payload) { History = history };
        return write?.ProposeAsync(node, body, isReserved) ?? node.ProposeAsync(body, isReserved, cancellationToken);
    }

    private async ValueTask WaitForRevisionAsync(long revision, CancellationToken cancellationToken)
    {
        StoreHistory history = Machine.History;
        RevisionWait wait = Machine.Waiters.Wait(revision) ?? throw NodeErrors.TooManyWaiters(RevisionWaiters.Limit);
        try
        {
            // It may have been published between the two looks, and then nothing releases this wait.
            if (Machine.Revision < revision)
            {
                await wait.Task.WaitAsync(Options.RequestTimeout, cancellationToken).ConfigureAwait(false);
            }

            history.ThrowIfEnded();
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
