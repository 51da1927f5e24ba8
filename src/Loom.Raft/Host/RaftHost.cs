using Loom.Platform;
using Loom.Raft.Model;
using Loom.Raft.Proposals;
using Loom.Raft.Replica;
using Loom.Raft.Sessions;

namespace Loom.Raft.Host;

/// <summary>
/// The base of a running member (<see cref="ReplicaHost"/>) and a running observer (<see cref="ObserverHost"/>). Both
/// have a loop that takes events from an inbox. This class turns the calls of <c>RaftNode</c> into such events, and
/// returns tasks that complete when the loop has the results.
/// </summary>
internal abstract class RaftHost(HostSettings settings) : IDisposable
{
    private long closeBy;

    public abstract StatusBoard Board { get; }

    public abstract MemberRpc Rpc { get; }

    public WaitingCalls Calls { get; } = new();

    public long Now => Context.Now();

    public AgreedDate Date => Context.Date;

    /// <summary>The reason why this replica has not reached its cluster, or null if there is none.</summary>
    public abstract string? Problem { get; }

    /// <summary>True once the replica has opened its state and takes calls.</summary>
    public abstract bool IsFormed { get; }

    /// <summary>The history to which the applied state belongs.</summary>
    public abstract Lineage Lineage { get; }

    /// <summary>The timings of recent entries. It is null until the cluster has formed, and on an observer.</summary>
    public virtual EntryHistory? History => null;

    /// <inheritdoc cref="MemberStart.FormedAt"/>
    public abstract long FormedAt { get; }

    /// <inheritdoc cref="MemberStart.ListenTime"/>
    public virtual long ListenTime => 0;

    /// <inheritdoc cref="MemberStart.Token"/>
    public abstract string Token { get; }

    /// <inheritdoc cref="MemberStart.RecoveredCommit"/>
    public virtual long RecoveredCommit => 0;

    /// <summary>The monotonic time at which a call that starts now times out, in nanoseconds.</summary>
    public long Deadline => Now + (Context.Options.RequestTimeout.Ticks * 100);

    public HostContext Context { get; } = new(settings);

    protected bool IsClosing => closeBy != 0;

    /// <inheritdoc cref="SessionTable.OwnerOf"/>
    public SessionOwner? OwnerOf(long session) => Context.Sessions.OwnerOf(session);

    /// <summary>Starts the threads of this member or observer, including that of its loop.</summary>
    public abstract void Start(CancellationToken cancellationToken);

    /// <summary>
    /// Returns this replica's read lease if it is valid now, or null. The read must have started before this call
    /// (rule G4).
    /// </summary>
    public abstract ReadLease? TakeReadLease(string scope = "");

    /// <summary>Returns the replica's status, including the state of its connections.</summary>
    public abstract RaftNodeStatus Status();

    /// <inheritdoc cref="IRaftNode.AskPaceAsync"/>
    public abstract ValueTask<TimeSpan> AskPaceAsync(CancellationToken cancellationToken);

    /// <summary>Gives this member's vote away, if the options ask for that. Calls are still served meanwhile.</summary>
    public virtual Task LeaveAsync() => Task.CompletedTask;

    /// <summary>
    /// Replaces all files of the log (<see cref="LogRenewal"/>). On an observer, which has no log, it does nothing.
    /// </summary>
    public virtual Task RenewLogAsync() => Task.CompletedTask;

    /// <summary>Stops accepting calls, and waits briefly for the running ones.</summary>
    public abstract Task DrainAsync();

    /// <summary>
    /// Ends the threads and closes the files. It blocks, and is safe to call after a start that has failed halfway.
    /// </summary>
    public abstract void Dispose();

    /// <summary>Adds a caller's event to the inbox. Returns false if the inbox is full or closed.</summary>
    public bool TryPost(ReplicaEvent happened) => Context.Inbox.TryPost(happened, 0);

    /// <inheritdoc cref="TryPost"/>
    public bool TryWrite(CallerEvent write, long bytes) => Context.Writes.TryEnter(write, bytes);

    /// <summary>
    /// Proposes a write that gets a log entry of its own. The task completes when this replica has applied it.
    /// </summary>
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
        CancellationToken cancellationToken
    ) => Propose(write, default, isReserved, null, cancellationToken);

    /// <summary>
    /// Returns the error for a call that the inbox has refused: Overloaded if it is full, and Stopped if it is closed.
    /// </summary>
    public RaftException Refusal() =>
        CallErrors.Of(
            Context.Inbox.IsClosed ? RaftErrorCode.Stopped : RaftErrorCode.Overloaded,
            WriteOutcome.NotApplied
        );

    public void Post(ReplicaEvent happened) => Context.Inbox.Post(happened);

    /// <summary>
    /// Completes when this replica has applied the index that a read lease requires, and returns that index. If it is
    /// applied already, the loop is not involved.
    /// </summary>
    public ValueTask<long> ReadBarrier(ReadLease lease, CancellationToken cancellationToken) =>
        lease.Index <= lease.Applied && !cancellationToken.IsCancellationRequested
            ? new(lease.Index)
            : ReadBarrier((lease.Term, lease.Index), cancellationToken);

    /// <summary>
    /// Completes when this replica has applied all that a linearizable read must see, and returns that index.
    /// </summary>
    /// <param name="leased">The entry that a read lease requires, or the default to ask the leader.</param>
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

    /// <summary>Arranges for an event to be posted when the token is cancelled.</summary>
    public CancellationTokenRegistration Abandoning(ReplicaEvent abandoned, CancellationToken token) =>
        token.UnsafeRegister(
            static state =>
            {
                (RaftHost host, ReplicaEvent happened) = ((RaftHost, ReplicaEvent))state!;
                host.Post(happened);
            },
            (this, abandoned)
        );

    /// <summary>
    /// Proposes a write. If it may share an entry, its bytes are in <paramref name="shared"/>, and otherwise in
    /// <paramref name="body"/>.
    /// </summary>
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
        long now = Now;
        int part = 0;
        ProposalRequest? request = shared.IsEmpty
            ? null
            : Context.Inbox.TryJoin(shared, isReserved, call, now, out part);
        if (request is null)
        {
            body = shared.IsEmpty ? body : new(shared);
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

        // The token may have fired before the event knew its request. The barrier ensures that this thread or the loop
        // sees both.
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

    /// <summary>
    /// Returns a message that says what keeps this replica's writes from completing, if they have waited too long, and
    /// null otherwise (rule N7).
    /// </summary>
    /// <param name="wait">What the replica waits for.</param>
    /// <param name="leader">The member to which this replica sends its writes.</param>
    protected string? Describe(WriteStall? wait, MemberId leader) =>
        wait is not null && Now is var now && now >= wait.OverdueAt
            ? wait.Describe(now, Board.Listed.Find(leader)?.Label ?? "the leader")
            : null;

    /// <summary>Starts the deadline for closing.</summary>
    protected void BeginClosing() => closeBy = Now + Context.Settings.CloseLimit;

    /// <summary>
    /// Returns the time that is left for closing. It is at least 100 ms, so that a thread which only has to notice the
    /// stop can still end.
    /// </summary>
    protected TimeSpan Remaining() => TimeSpan.FromTicks(Math.Max(100_000_000, closeBy - Now) / 100);

    /// <summary>Closes the inbox and fails all waiting calls, because the loop will not answer them.</summary>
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
