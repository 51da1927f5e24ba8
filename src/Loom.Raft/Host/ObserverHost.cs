using System.Runtime.InteropServices;
using Loom.Raft.Diagnostics;
using Loom.Raft.Model;
using Loom.Raft.Observers;
using Loom.Raft.Proposals;
using Loom.Raft.Replica;
using Loom.Raft.Rpc;
using Microsoft.Extensions.Logging;

namespace Loom.Raft.Host;

/// <summary>
/// Runs one observer in this process, from opening to closing. An observer is a replica that a member feeds with
/// committed entries. It has no log, no identity on disk and no port. A failure of any thread ends the observer, and
/// never the process.
/// </summary>
internal sealed class ObserverHost : RaftHost
{
    private const long LongestSleep = 1_000_000_000;

    private readonly IReplicatedStateMachine machine;
    private readonly ObserverCore core;
    private readonly Applier apply;
    private readonly ApplierThread applier;
    private readonly SourceFollower follower;
    private readonly Thread loop;
    private List<ReplicaEvent> spare = [];
    private long openedAt;
    private long leaveAgainAt = long.MinValue;
    private volatile bool hasReaders;

    public ObserverHost(HostSettings settings, IReplicatedStateMachine machine)
        : base(settings)
    {
        this.machine = machine;
        MemberId id = new(settings.Seed | 1);
        Board = new StatusBoard(id, new Configuration(PlacementGoal.Majority, [], []));
        core = new ObserverCore(OptionsOf(settings, id), Now);
        apply = new Applier(machine, Context.Sessions);
        follower = new SourceFollower(Context, Board, machine, core.Fed, Open);
        applier = new(Context, apply, checkpointIndex: 0, done =>
        {
            done.Dispose();
            follower.Switched();
        });
        loop = Context.NewThread("loom loop", Run);
        RpcHandlers handlers = new();
        Rpc = new MemberRpc(
            handlers,
            () => (id, Board.Listed),
            (member, request, _) =>
                Task.FromResult(
                    handlers.IsForObservers(request.Topic)
                        ? follower.Dialler.Call(member, request)
                        : RpcResponse.None(
                            $"cannot be asked through an observer. {ObserverRefusal.Call(Board.Configuration.Find(member))}"
                        )
                )
        );
        BulkGate.Serve(Rpc, own: null);
    }

    public override StatusBoard Board { get; }

    public override MemberRpc Rpc { get; }

    public override string? Problem => follower.Problem;

    public override bool IsFormed => Board.Status.ClusterId != 0;

    public override Lineage Lineage => apply.Lineage;

    public override long FormedAt => Volatile.Read(ref openedAt);

    public override string Token => Context.Options.ClusterToken;

    public override void Start(CancellationToken cancellationToken)
    {
        Context.Metrics.Observe(Status, () => Board.LeaderChanges, () => Calls.Proposals.Count);
        loop.Start();
        follower.Start();
    }

    /// <summary>
    /// Returns null, because an observer holds no read lease. The call allows its next request for a read index to use
    /// its source's lease, if that lease covers the whole state (rule O4).
    /// </summary>
    public override ReadLease? TakeReadLease(string scope = "")
    {
        hasReaders = true;
        return null;
    }

    public override RaftNodeStatus Status() =>
        Board.Status with
        {
            Problem = Problem,
            Stall = Describe(Board.Status.Wait, Board.Status.Source),
            Snapshot = follower.Progress,
            IsObserver = true,
            SourceLacksData = follower.SourceLacksData,
            ObserverDatacenter = Context.Options.Datacenter,
        };

    public override ValueTask<TimeSpan> AskPaceAsync(CancellationToken cancellationToken) =>
        BulkGate.AskSourceAsync(Rpc, Board.Status.Source, cancellationToken);

    public override Task DrainAsync() =>
        IsFormed && !Board.HasFailed ? Draining.RunAsync(Context, Board, Calls) : Task.CompletedTask;

    public override void Dispose()
    {
        BeginClosing();
        follower.Stop();
        bool isFree = follower.Join(Remaining());
        Post(Closing.Instance);
        Context.Stop();
        isFree &= loop.Join(Remaining());
        CloseInbox();
        PublishEnd();
        Context.Metrics.Dispose();
        if (!(applier.Stop(Remaining()) && isFree))
        {
            Context.Log.LogError(RaftEvents.ThreadDidNotEnd, "The state machine did not end in time; it is not closed");
        }
        else if (FormedAt != 0)
        {
            ReplicaClosing.Abandon(Context, Context.Inbox.TakeAll([]));
            if (Context.Options.KeepsState())
            {
                _ = Context.TryClose("last checkpoint", () => applier.CheckpointAtClose(Remaining()));
            }

            _ = Context.TryClose("collected state", () => core.Fed.Installing?.Dispose());
            _ = Context.TryClose("state machine", machine.Close);
        }
    }

    private static ReplicaOptions OptionsOf(HostSettings settings, MemberId id) =>
        new()
        {
            Id = id,
            Incarnation = settings.Seed | 1,
            Seed = settings.Seed * 0xB5026F5AA96619E9,
            ClusterId = 0,
            HeartbeatInterval = settings.Options.HeartbeatInterval.Ticks * 100,
            ElectionTimeout = settings.Options.ElectionTimeout.Ticks * 100,
            MaxProposalBytes = settings.Options.MaxProposalBytes,
        };

    /// <summary>
    /// Opens the state machine when the first source is found, because the state machine must be told the id of its
    /// cluster.
    /// </summary>
    private void Open(ulong clusterId)
    {
        if (FormedAt == 0)
        {
            _ = apply.Open(new StateOrigin(clusterId, Board.Status.MemberId, 0, 0));
            Volatile.Write(ref openedAt, Now);
            if (apply.AppliedIndex > 0)
            {
                throw RaftException.CannotOpen("An observer begins without a state. Give it an empty directory.");
            }

            applier.Start();
        }
    }

    private void Run()
    {
        try
        {
            Step();
            Context.Runner.Open(Step);
            while (!Context.IsStopping)
            {
                _ = Context.Runner.Sleep(Context.Now);
                Context.Runner.RunOwn(Step);
            }

            Context.Runner.Close();
            Step();
        }
        catch (Exception e)
        {
            // The core never throws, so this is a bug in the host.
            Fail(e);
            Calls.FailAll(CallErrors.Failed(e, WriteOutcome.Unknown), CallErrors.Failed(e, WriteOutcome.NotApplied));
        }
    }

    /// <summary>
    /// Runs one step of the observer's loop: it passes all waiting events to the core, and carries out the results. Any
    /// thread may run it, but only one at a time (<see cref="LoopRunner"/>).
    /// </summary>
    private void Step()
    {
        List<ReplicaEvent> events = Context.Inbox.TakeAll(spare);
        long now = Now;
        ReplicaEffects effects = core.Step(now, CollectionsMarshal.AsSpan(events));
        events.Clear();
        spare = events;
        Send(effects);
        effects.Apply.ForEach(applier.Give);
        effects.Captures.ForEach(applier.Give);
        if (effects.Install is { } state)
        {
            applier.Give(state);
        }

        effects.Discarded.ForEach(one => Context.TryClose("collected state", one.Installation.Dispose));
        Publish(effects);
        LeaveStalledSource(now);
        CallCompletion.GiveAll(effects);
        Context.Runner.DueAt = Math.Min(effects.NextWake, now + LongestSleep);
    }

    /// <summary>
    /// Leaves a source that sends entries, but through which no write reaches the leader. Another member may have a
    /// better link.
    /// </summary>
    private void LeaveStalledSource(long now)
    {
        if (now >= leaveAgainAt && core.Wait is { Cause: StallCause.LinkToLeader } wait && now >= wait.OverdueAt)
        {
            leaveAgainAt = now + (wait.OverdueAt - wait.Since);
            follower.LeaveSource();
        }
    }

    private void Send(ReplicaEffects effects)
    {
        effects.Forward.ForEach(follower.Send);
        if (core.Round != 0)
        {
            follower.Send(new ReadRound(core.Round, hasReaders));
            hasReaders = false;
        }
    }

    /// <summary>
    /// Publishes the status. That happens before any caller gets its result, so that a caller finds its own write in
    /// the status.
    /// </summary>
    private void Publish(ReplicaEffects effects)
    {
        if (effects.Failure is { } failure && !Board.HasFailed)
        {
            Fail(failure);
        }

        if (effects.StatusChanged || core.Wait != Board.Status.Wait)
        {
            Configuration members = core.Fed.Members?.Configuration ?? Board.Configuration;
            if (!ReferenceEquals(members, Board.Configuration))
            {
                follower.Dialler.Members = members;
            }

            Board.Publish(core.CaptureStatus(), members);
            follower.ReportIfWanted();
        }
    }

    private void Fail(Exception failure)
    {
        follower.Stop();
        if (core.DivergedAt > 0)
        {
            _ = Context.TryClose("wrong state", machine.Condemn);
        }

        if (failure.GetBaseException() is OutOfMemoryException)
        {
            failure = new RaftException(RaftErrorCode.Failed, OutOfMemory.Advice, inner: failure);
        }

        Context.Log.LogCritical(
            RaftEvents.ObserverFailed,
            failure,
            "This observer has failed: {Reason}",
            failure.Message
        );
        Board.Fail(failure);
    }
}
