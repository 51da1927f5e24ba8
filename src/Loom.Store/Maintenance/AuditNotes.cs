using Loom.Raft;
using Loom.Store.Commands;

namespace Loom.Store.Maintenance;

/// <summary>
/// Gets notes for the audit feed into the log. A backup must work without a quorum, so a note never stops its act. One
/// that cannot be committed in time waits here, in memory, and is proposed again. So a note may appear twice.
/// </summary>
internal sealed class AuditNotes(
    IRaftNode node,
    Func<Command, CancellationToken, ValueTask<ProposalResult>> propose,
    TimeProvider time
)
{
    /// <summary>Further notes are dropped. The member's events still have their acts.</summary>
    private const int MostWaiting = 256;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);

    private readonly Lock gate = new();
    private readonly Queue<AuditNoteCommand> waiting = [];

    /// <summary>Ends with the proposal that is under way.</summary>
    public Task UnderWay { get; private set; } = Task.CompletedTask;

    /// <summary>Returns when the note is committed, or waits here. Any thread.</summary>
    public async Task AddAsync(AuditNoteCommand note, CancellationToken cancellationToken)
    {
        using CancellationTokenSource timeout = new(Timeout, time);
        using CancellationTokenSource either = CancellationTokenSource.CreateLinkedTokenSource(
            timeout.Token,
            cancellationToken
        );
        if (!CanCommit(node.Status) || !await TryAsync(note, either.Token).ConfigureAwait(false))
        {
            lock (gate)
            {
                if (waiting.Count < MostWaiting)
                {
                    waiting.Enqueue(note);
                }
            }
        }
    }

    /// <summary>Proposes the oldest note that waits.</summary>
    public void Tick(RaftNodeStatus raft, CancellationToken stop)
    {
        AuditNoteCommand? next;
        lock (gate)
        {
            _ = waiting.TryPeek(out next);
        }

        if (next is not null && UnderWay.IsCompleted && CanCommit(raft))
        {
            UnderWay = RetryAsync(next, stop);
        }
    }

    private static bool CanCommit(RaftNodeStatus raft) => raft is { NoQuorum: false, Leader.IsNone: false };

    private async Task RetryAsync(AuditNoteCommand note, CancellationToken stop)
    {
        if (await TryAsync(note, stop).ConfigureAwait(false))
        {
            lock (gate)
            {
                _ = waiting.Dequeue();
            }
        }
    }

    private async Task<bool> TryAsync(AuditNoteCommand note, CancellationToken cancellationToken)
    {
        try
        {
            await propose(note, cancellationToken).ConfigureAwait(false);
            return true;
        }
        catch (Exception exception) when (exception is LoomException or RaftException or OperationCanceledException)
        {
            return false;
        }
    }
}
