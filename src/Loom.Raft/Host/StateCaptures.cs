using Loom.Raft.Replica;
using Loom.Raft.Snapshots;

namespace Loom.Raft.Host;

/// <summary>Captures the state for callers of this member, such as a backup.</summary>
internal sealed class StateCaptures(RaftHost host, RaftNodeOptions options)
{
    /// <summary>
    /// The max number of snapshots of the state that callers may hold, because each keeps old revisions that compaction
    /// would free (rule P5).
    /// </summary>
    private const int Most = 2;

    private int held;

    /// <summary>
    /// Captures a consistent snapshot of this replica's state. The caller must call <see cref="Release"/> when it is
    /// done with that snapshot.
    /// </summary>
    public async Task<CapturedSnapshot> TakeAsync(CancellationToken cancellationToken)
    {
        try
        {
            return Interlocked.Increment(ref held) <= Most
                ? await AskAsync(cancellationToken).ConfigureAwait(false)
                : throw CallErrors.Of(RaftErrorCode.Overloaded, WriteOutcome.NotApplied);
        }
        catch
        {
            Release();
            throw;
        }
    }

    public void Release() => _ = Interlocked.Decrement(ref held);

    /// <summary>
    /// Asks the loop for a snapshot of the state. One that arrives after cancellation or the timeout is disposed at
    /// once. A loop that has ended does not respond, so the timeout ends that wait.
    /// </summary>
    private async Task<CapturedSnapshot> AskAsync(CancellationToken cancellationToken)
    {
        TaskCompletionSource<CapturedSnapshot> response = new(TaskCreationOptions.RunContinuationsAsynchronously);
        using CancellationTokenSource timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        timeout.CancelAfter(options.RequestTimeout);
        using CancellationTokenRegistration gone = timeout.Token.UnsafeRegister(
            _ => response.TrySetException(CallErrors.Of(RaftErrorCode.DeadlineExceeded, WriteOutcome.NotApplied)),
            null
        );
        CaptureRequested request = new(captured =>
        {
            if (captured is null)
            {
                _ = response.TrySetException(NotCaptured());
            }
            else if (!response.TrySetResult(captured))
            {
                captured.State.Dispose();
            }
        });
        if (!host.TryPost(request))
        {
            throw host.Refusal();
        }
        return await response.Task.ConfigureAwait(false);
    }

    private RaftException NotCaptured() =>
        host.Board.Status switch
        {
            { Failure: { } failure } => new RaftException(RaftErrorCode.Failed, $"This member has failed: {failure}"),
            { QuarantinedAt: > 0 and var wrongAt } => RaftException.Corruption(
                $"The state of this member differs from that of the majority at entry {wrongAt}: it is not given away. Take it from another member."
            ),
            { Role: ReplicaRole.Stopped } or { AppliedIndex: > 0 } => CallErrors.Of(
                RaftErrorCode.Stopped,
                WriteOutcome.NotApplied
            ),
            _ => new RaftException(
                RaftErrorCode.NoQuorum,
                "This member has applied nothing yet: there is no state to capture."
            ),
        };
}
