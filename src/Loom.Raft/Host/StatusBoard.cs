using Loom.Raft.Model;
using Loom.Raft.Topology;

namespace Loom.Raft.Host;

/// <summary>
/// Holds the latest status of the replica. The loop writes it, and any thread reads it without a lock. A caller can
/// also wait until the status meets a condition.
/// </summary>
internal sealed class StatusBoard(MemberId self, Configuration configuration)
{
    private readonly object gate = new();
    private volatile RaftNodeStatus status = new() { MemberId = self, Listed = ShownMembers.Of(configuration) };
    private volatile Configuration inForce = configuration;
    private volatile TaskCompletionSource? changed;
    private volatile bool hasFailed;
    private volatile Exception? cause;
    private long loopStalls;
    private long leaderChanges;
    private Lazy<string>? placement;
    private MemberId lastLeader;
    private long lastLeaderTerm;

    public RaftNodeStatus Status => status;

    public Configuration Configuration => inForce;

    /// <inheritdoc cref="RaftNodeStatus.Listed"/>
    public Configuration Listed => status.Listed!;

    /// <summary>True once this member has failed, and acknowledges nothing more.</summary>
    public bool HasFailed => hasFailed;

    /// <summary>
    /// What the autopilot would do, or null if this member does not lead. The loop sets it for the next status.
    /// </summary>
    public AutopilotAdvice? Autopilot { get; set; }

    /// <summary>How often the loop was late by more than a quarter of the election timeout (rule N4).</summary>
    public long LoopStalls
    {
        get => Interlocked.Read(ref loopStalls);
        set => Interlocked.Exchange(ref loopStalls, value);
    }

    /// <summary>The time of the loop's last step, in nanoseconds. It is 0 before the first step.</summary>
    public long SteppedAt
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <inheritdoc cref="RaftNodeStatus.IsCheckingList"/>
    public bool IsCheckingList
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <inheritdoc cref="RaftNodeStatus.OtherCluster"/>
    public string? OtherCluster
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <summary>
    /// The message that says which irreplaceable file of this member was deleted, or null if none was. While it is set,
    /// the member acknowledges nothing (rule L12).
    /// </summary>
    public string? LostFiles
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <summary>
    /// The number of new leaders that this member has seen, where the same member in a new term counts too.
    /// </summary>
    public long LeaderChanges => Interlocked.Read(ref leaderChanges);

    public void Fail(Exception failure)
    {
        cause = failure;
        hasFailed = true;
        Publish(status with { Role = ReplicaRole.Failed, Failure = failure.Message }, inForce);
    }

    public void Publish(RaftNodeStatus next, Configuration configuration)
    {
        if (next.ClusterId != 0 && (placement is null || !ReferenceEquals(configuration, inForce) || IsOtherLoss(next)))
        {
            placement = PlacementOf(next, configuration);
        }
        if (!next.Leader.IsNone && (next.Leader != lastLeader || next.Term != lastLeaderTerm))
        {
            lastLeader = next.Leader;
            lastLeaderTerm = next.Term;
            _ = Interlocked.Increment(ref leaderChanges);
        }
        status = next with
        {
            // An observer's status has no list, because all its configurations are committed.
            Listed = next.Listed ?? (ReferenceEquals(configuration, inForce) ? Listed : ShownMembers.Of(configuration)),
            LazyPlacement = placement,
            Autopilot = Autopilot?.Reason,
            IsAutopilotIdle = Autopilot == AutopilotAdvice.Idle,
        };
        inForce = configuration;
        // This pairs with the lock in Changed. Without it, the read below may pass the write of the status (even on
        // x86), and a waiter that registered in between would not be woken.
        Interlocked.MemoryBarrier();
        if (changed is null)
        {
            return;
        }
        TaskCompletionSource? waiting;
        lock (gate)
        {
            waiting = changed;
            changed = null;
        }
        _ = waiting?.TrySetResult();
    }

    private static Lazy<string> PlacementOf(RaftNodeStatus status, Configuration configuration) =>
        new(() =>
            status.Leader.IsNone && !status.NoQuorum
                ? FurtherLosses.WhileElecting
                : FurtherLosses.Sentence(configuration, status.MissingVoters, status.NoQuorum, status.CutLinks)
        );

    private bool IsOtherLoss(RaftNodeStatus next) =>
        next.NoQuorum != status.NoQuorum
        || next.Leader.IsNone != status.Leader.IsNone
        || !next.MissingVoters.SequenceEqual(status.MissingVoters)
        || !next.CutLinks.SequenceEqual(status.CutLinks);

    /// <summary>
    /// Returns a task that completes at the next publication. Call it before reading the status, or a change in between
    /// is missed.
    /// </summary>
    public Task Changed()
    {
        lock (gate)
        {
            return (changed ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
        }
    }

    /// <summary>Completes when the status meets a condition, which is tested at once and after each change.</summary>
    /// <exception cref="RaftException">The member has failed or stopped.</exception>
    /// <exception cref="OperationCanceledException">The token was cancelled first.</exception>
    public async Task WaitAsync(Func<RaftNodeStatus, bool> condition, CancellationToken cancellationToken)
    {
        while (true)
        {
            Task next = Changed();
            RaftNodeStatus now = Status;
            if (condition(now))
            {
                return;
            }
            if (now.Failure is not null)
            {
                throw new RaftException(RaftErrorCode.Failed, $"This member has failed: {now.Failure}", inner: cause);
            }
            if (now.Role == ReplicaRole.Stopped)
            {
                throw CallErrors.Of(RaftErrorCode.Stopped, WriteOutcome.NotApplied);
            }
            await next.WaitAsync(cancellationToken).ConfigureAwait(false);
        }
    }
}
