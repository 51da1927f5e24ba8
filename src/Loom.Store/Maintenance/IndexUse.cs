using Loom.Core.Diagnostics;
using Loom.Core.Model;
using Loom.Raft;
using Loom.Store.Apply;
using Loom.Store.Commands;
using Loom.Store.Mvcc;

namespace Loom.Store.Maintenance;

/// <summary>
/// Notes in the catalog when each index was last used, by a query or by a put that relies on it. The doctor names indexes
/// that no one uses, and a deployment waits with the drop of one that old servers still use (rule X7).
/// </summary>
/// <remarks>That costs about one small log entry in 20 seconds, however many replicas use the indexes.</remarks>
internal sealed class IndexUse(
    LoomStateMachine machine,
    Func<Command, CancellationToken, ValueTask<ProposalResult>> propose,
    DroppedErrors dropped
)
{
    private const long CheckMilliseconds = 5000;
    private const long PrecisionMilliseconds = 20_000;
    private const int IndexesInCommand = 100;

    private long checkAt;

    /// <summary>A task that completes when no proposal is under way.</summary>
    public Task UnderWay { get; private set; } = Task.CompletedTask;

    /// <summary>Proposes a note for the indexes that were used since the last check, unless they have a recent one.</summary>
    /// <param name="now">The monotonic time, in milliseconds.</param>
    /// <param name="date">The cluster's date in milliseconds since 1970, or 0 if it is not known.</param>
    /// <param name="leads">Whether this member leads. All replicas see the puts, and only the leader reports them.</param>
    /// <param name="stop">Is cancelled when the store closes.</param>
    public void Tick(long now, long date, bool leads, CancellationToken stop)
    {
        if (now < checkAt || date == 0 || !UnderWay.IsCompleted)
        {
            return;
        }

        checkAt = now + CheckMilliseconds;
        List<Operation> notes = [];
        foreach (CatalogIndex index in machine.Index.Secondary.Published.All.Where(one => !one.IsDropped))
        {
            IndexEntries entries = index.Entries!;
            bool wasUsed = entries.WasQueried || (leads && (entries.WasRequired || index.UsedAt == 0));
            entries.WasQueried = false;
            entries.WasRequired = false;
            if (wasUsed && date - index.UsedAt >= PrecisionMilliseconds)
            {
                notes.Add(new IndexOperation(IndexAction.NoteUse, index.Map.Name, index.IdBytes));
            }
        }

        UnderWay = dropped.AwaitAsync(ProposeAsync(notes, stop), "note the use of indexes");
    }

    private async Task ProposeAsync(List<Operation> notes, CancellationToken stop)
    {
        foreach (Operation[] some in notes.Chunk(IndexesInCommand))
        {
            await propose(new TransactionCommand(new([], some, [])), stop).ConfigureAwait(false);
        }
    }
}
