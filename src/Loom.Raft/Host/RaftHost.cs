using Loom.Platform;
using Loom.Raft.Model;
using Loom.Raft.Proposals;
using Loom.Raft.Replica;
using Loom.Raft.Sessions;

namespace Loom.Raft.Host;

/// <summary>What <c>RaftNode</c> holds: a member or an observer. Both have a loop, which takes calls from an inbox.</summary>
internal abstract class RaftHost(HostSettings settings) : IDisposable
{
    private long closeBy;

    public abstract StatusBoard Board { get; }

    public abstract MemberRpc Rpc { get; }

    public WaitingCalls Calls { get; } = new();

    public long Now => Context.Now();

    public AgreedDate Date => Context.Date;

    /// <summary>What keeps this replica from its cluster, or null.</summary>
    public abstract string? Problem { get; }

    /// <summary>It has opened its state, and takes calls.</summary>
    public abstract bool IsFormed { get; }

    /// <summary>Null: an observer is between two histories.</summary>
    public abstract Lineage? Lineage { get; }

    /// <summary>Null until the cluster has formed, and on an observer.</summary>
    public virtual EntryHistory? History => null;

    /// <inheritdoc cref="MemberStart.FormedAt"/>
    public abstract long FormedAt { get; }

    /// <inheritdoc cref="MemberStart.ListenTime"/>
    public virtual long ListenTime => 0;

    /// <inheritdoc cref="MemberStart.Token"/>
    public abstract string Token { get; }

    /// <inheritdoc cref="MemberStart.RecoveredCommit"/>
    public virtual long RecoveredCommit => 0;

    /// <summary>When a call that begins now has waited too long, in ns.</summary>
    public long Deadline => Now + (Context.Options.RequestTimeout.Ticks * 100);

    protected HostContext Context { get; } = new(settings);

    protected bool IsClosing => closeBy != 0;

    /// <inheritdoc cref="SessionTable.OwnerOf"/>
    public SessionOwner? OwnerOf(long session) => Context.Sessions.OwnerOf(session);

    /// <summary>Starts the threads.</summary>
    public abstract void Start(CancellationToken cancellationToken);

    /// <summary>The read lease of this replica, if it is valid now. The read must have begun before this call (G4).</summary>
    public abstract ReadLease? TakeReadLease(string scope = "");

    /// <summary>Status with what the connections know.</summary>
    public abstract RaftNodeStatus Status();

    /// <summary>Gives the vote away, if the options ask for that. Calls are still served meanwhile.</summary>
    public virtual Task LeaveAsync() => Task.CompletedTask;

    /// <summary>An observer has no log, so it has nothing to renew.</summary>
    public virtual Task RenewLogAsync() => Task.CompletedTask;

    /// <summary>Stops new calls, and waits a moment for those that run.</summary>
    public abstract Task DrainAsync();

    /// <summary>Ends the threads and closes the files. Blocks; safe after a partial start.</summary>
    public abstract void Dispose();

    /// <summary>False: the inbox is full, or closed.</summary>
    public bool TryPost(ReplicaEvent happened) => Context.Inbox.TryPost(happened, 0);

    /// <inheritdoc cref="TryPost"/>
    public bool TryWrite(CallerEvent write, long bytes) => Context.Writes.TryEnter(write, bytes);

    /// <summary>A write with an entry of its own.</summary>
    public ValueTask<ProposalResult> Propose(
        ProposalBody body,
        bool isReserved,
        ClientProposal? client,
        CancellationToken cancellationToken
    ) => Propose(default, body, isReserved, client, cancellationToken);

    /// <inheritdoc cref="IRaftNode.ShareAsync"/>
    public ValueTask<ProposalResult> Share(
        ReadOnlySpan<byte> write,
        bool isReserved,
        int history,
        CancellationToken cancellationToken
    ) => Propose(write, new() { History = history }, isReserved, null, cancellationToken);

    /// <summary>For a call that the inbox did not take: the inbox is full, or the member has stopped.</summary>
    public RaftException Refusal() =>
        CallErrors.Of(
            Context.Inbox.IsClosed ? RaftErrorCode.Stopped : RaftErrorCode.Overloaded,
            WriteOutcome.NotApplied
        );

    public void Post(ReplicaEvent happened) => Context.Inbox.Post(happened);

    /// <summary>A barrier by a lease that the caller has taken.</summary>
    public ValueTask<long> ReadBarrier(ReadLease lease, CancellationToken cancellationToken) =>
        lease.Index <= lease.Applied && !cancellationToken.IsCancellationRequested
            ? new(lease.Index)
            : ReadBarrier((lease.Term, lease.Index), cancellationToken);

    /// <param name="leased">The entry that a read lease has named; default: the leader is asked.</param>
    /// <param name="cancellationToken">Stops the waiting.</param>
    public ValueTask<long> ReadBarrier((long Term, long Index) leased, CancellationToken cancellationToken)
    {
        if (cancellationToken.IsCancellationRequested)
        {
            return ValueTask.FromException<long>(CallErrors.CancelledBefore());
        }
        Call<long> call = Calls.Reads.Rent();
        ReadRequest request = new(Deadline, call) { Leased = leased };
        ValueTask<long> task = call.Task;
        if (cancellationToken.CanBeCanceled)
        {
            call.CancelWith(Abandoning(new ReadAbandoned(request), cancellationToken));
        }
        if (!Context.Reads.TryEnter(new ReadRequested(request), 0))
        {
            call.Fail(Refusal());
        }
        else if (cancellationToken.IsCancellationRequested)
        {
            Post(new ReadAbandoned(request));
        }
        return task;
    }

    /// <summary>Posts the event when the token fires.</summary>
    public CancellationTokenRegistration Abandoning(ReplicaEvent abandoned, CancellationToken token) =>
        token.UnsafeRegister(
            static state =>
            {
                (RaftHost host, ReplicaEvent happened) = ((RaftHost, ReplicaEvent))state!;
                host.Post(happened);
            },
            (this, abandoned)
        );

    /// <summary>The bytes are either in <paramref name="shared"/> or in <paramref name="body"/>.</summary>
    private ValueTask<ProposalResult> Propose(
        ReadOnlySpan<byte> shared,
        ProposalBody body,
        bool isReserved,
        ClientProposal? client,
        CancellationToken cancellationToken
    )
    {
        if (cancellationToken.IsCancellationRequested)
        {
            return ValueTask.FromException<ProposalResult>(CallErrors.CancelledBefore());
        }

        Call<ProposalResult> call = Calls.Proposals.Rent();
        ValueTask<ProposalResult> task = call.Task;
        ProposalAbandoned? abandoned = cancellationToken.CanBeCanceled ? new() : null;
        call.CancelWith(abandoned is null ? default : Abandoning(abandoned, cancellationToken));
        (long now, int part) = (Now, 0);
        ProposalRequest? request = shared.IsEmpty
            ? null
            : Context.Inbox.TryJoin(shared, isReserved, body.History, call, now, out part);
        if (request is null)
        {
            body = shared.IsEmpty ? body : new(shared) { History = body.History };
            request = new(body, now + (Context.Options.RequestTimeout.Ticks * 100), isReserved, call)
            {
                Began = now,
                Client = client,
                MayShare = !shared.IsEmpty,
            };
            if (!TryWrite(new ProposalRequested(request), body.Payload.Length))
            {
                call.Fail(Refusal());
                return task;
            }
        }

        // The token may have fired before the event named the request. The barrier keeps both sides from missing the other.
        if (abandoned is not null)
        {
            abandoned.Name(request, part);
            Interlocked.MemoryBarrier();
            if (cancellationToken.IsCancellationRequested)
            {
                Post(abandoned);
            }
        }

        return task;
    }

    /// <summary>Describes a wait that is overdue now, or returns null (N7).</summary>
    /// <param name="wait">What the replica waits for.</param>
    /// <param name="leader">The member that takes the writes of this replica.</param>
    protected string? Describe(WriteStall? wait, MemberId leader) =>
        wait is not null && Now is var now && now >= wait.OverdueAt
            ? wait.Describe(now, Board.Configuration.Find(leader)?.Label ?? "the leader")
            : null;

    /// <summary>The time to close counts from now.</summary>
    protected void BeginClosing() => closeBy = Now + Context.Settings.CloseLimit;

    /// <summary>
    /// What is left of the time to close; never nothing, so that a thread which only has to look up can still end.
    /// </summary>
    protected TimeSpan Remaining() => TimeSpan.FromTicks(Math.Max(100_000_000, closeBy - Now) / 100);

    /// <summary>The loop takes nothing more, so the callers that still wait get their errors here.</summary>
    protected void CloseInbox()
    {
        Context.Inbox.Close();
        Calls.FailAll(
            CallErrors.Of(RaftErrorCode.Stopped, WriteOutcome.Unknown),
            CallErrors.Of(RaftErrorCode.Stopped, WriteOutcome.NotApplied)
        );
    }

    protected void PublishEnd()
    {
        ReplicaRole role = Board.HasFailed ? ReplicaRole.Failed : ReplicaRole.Stopped;
        Board.Publish(Board.Status with { Role = role }, Board.Configuration);
    }
}
