using Loom.Raft.Topology;

namespace Loom.Raft.Host;

/// <summary>
/// The latest status of the replica: written by the loop, read by any thread without a lock. A caller that waits for a
/// state is woken when the status changes.
/// </summary>
internal sealed class StatusBoard(MemberId self, Configuration configuration)
{
    private readonly object gate = new();
    private volatile RaftNodeStatus status = new() { MemberId = self };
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

    /// <summary>This member acknowledges nothing more.</summary>
    public bool HasFailed => hasFailed;

    /// <summary>What the autopilot would do, for the next status; the loop writes it. Null: this member does not lead.</summary>
    public AutopilotAdvice? Autopilot { get; set; }

    /// <summary>Times the loop was more than E/4 late (N4).</summary>
    public long LoopStalls
    {
        get => Interlocked.Read(ref loopStalls);
        set => Interlocked.Exchange(ref loopStalls, value);
    }

    /// <summary>When the loop last took a step, in ns. It is 0 before the first one.</summary>
    public long SteppedAt
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <summary>Why this member must acknowledge nothing more: files that it cannot write again were deleted (L12).</summary>
    public string? LostFiles
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <summary>Leaders that were seen to begin.</summary>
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
            (lastLeader, lastLeaderTerm) = (next.Leader, next.Term);
            _ = Interlocked.Increment(ref leaderChanges);
        }
        status = next with
        {
            LazyPlacement = placement,
            Autopilot = Autopilot?.Reason,
            IsAutopilotIdle = Autopilot == AutopilotAdvice.Idle,
        };
        inForce = configuration;
        // Pairs with the lock in Changed: without it this read may pass the write of the status (on x86 too), and a
        // waiter that asked in between sleeps on.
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
    /// Completes at the next publication. Ask before looking at the status, or the change may come between.
    /// </summary>
    public Task Changed()
    {
        lock (gate)
        {
            return (changed ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
        }
    }

    /// <summary>Completes once the status satisfies a condition, looked at whenever it changes.</summary>
    /// <exception cref="RaftException">Failed or Stopped.</exception>
    /// <exception cref="OperationCanceledException">The token fired first.</exception>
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
