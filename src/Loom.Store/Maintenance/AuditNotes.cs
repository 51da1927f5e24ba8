using Loom.Core.Diagnostics;
using Loom.Raft;
using Loom.Store.Commands;

namespace Loom.Store.Maintenance;

/// <summary>
/// Proposes notes for the audit feed, which record actions that change no state, such as reading a backup.
/// </summary>
/// <remarks>
/// A backup must work without a quorum, so a note never blocks its action. A note that cannot be committed in time is
/// queued in memory and proposed again, and may therefore appear twice.
/// </remarks>
internal sealed class AuditNotes(
    IRaftNode node,
    Func<Command, CancellationToken, ValueTask<ProposalResult>> propose,
    TimeProvider time,
    DroppedErrors dropped
)
{
    /// <summary>
    /// The maximum number of notes for the audit feed that wait for a retry. Further notes are dropped, but the
    /// member's events still record their actions.
    /// </summary>
    private const int MostWaiting = 256;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);

    private readonly Lock gate = new();
    private readonly Queue<AuditNoteCommand> waiting = [];

    /// <summary>A task that completes when no retry is under way.</summary>
    public Task UnderWay { get; private set; } = Task.CompletedTask;

    /// <summary>
    /// Proposes a note for the audit feed about an action that changes no state, such as reading a backup. It returns
    /// when the note is committed or queued for a retry. Any thread may call it.
    /// </summary>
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

    /// <summary>
    /// Proposes the oldest audit note that could not be committed again, if there is a leader and no other retry is
    /// under way.
    /// </summary>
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
            dropped.Note(exception, "write a note to the audit feed");
            return false;
        }
    }
}
