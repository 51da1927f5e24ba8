using Loom.Core.Diagnostics;
using Loom.Raft;
using Loom.Store.Apply;

namespace Loom.Store.Maintenance;

/// <summary>
/// Lets an observer offer its copies of records to a member that has lost them (rule S9). Normally it offers them to
/// its source. Without a source it offers them to every member, because a member whose applier waits for a record
/// cannot feed an observer.
/// </summary>
internal sealed class OfferTask(IRaftNode node, LoomStateMachine machine, DroppedErrors dropped)
{
    // Offers are spaced out, because a record that this observer lacks too is requested again and again, until an
    // operator fixes its key.
    private const long PauseMilliseconds = 5000;

    private Task underWay = Task.CompletedTask;
    private long dueAt;

    /// <summary>
    /// On an observer whose source lacks data or that has no quorum, starts to send the members its copies of records
    /// that they have lost. The sending runs in the background, and is repeated at intervals.
    /// </summary>
    /// <param name="now">The monotonic time, in milliseconds.</param>
    /// <param name="raft">The replica's status.</param>
    /// <param name="stop">Is cancelled when the store closes. Closing does not wait for an offer, which changes nothing
    /// on this replica.</param>
    public void Tick(long now, RaftNodeStatus raft, CancellationToken stop)
    {
        if (!raft.IsObserver || !(raft.SourceLacksData || raft.NoQuorum) || now < dueAt || !underWay.IsCompleted)
        {
            return;
        }

        dueAt = now + PauseMilliseconds;
        MemberId[] members = raft.NoQuorum ? [.. node.Configuration.Members.Select(one => one.Id)] : [raft.Source];
        underWay = Task.Factory.StartNew(
            () => Offer(members, stop),
            stop,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default
        );
    }

    private void Offer(MemberId[] members, CancellationToken stop)
    {
        try
        {
            Array.ForEach(members, member => RecordRpc.Offer(node, machine, member, stop));
        }
        catch (Exception exception) when (exception is LoomException or ObjectDisposedException)
        {
            // The state was replaced or closed meanwhile.
            dropped.Note(exception, "offer records to other members");
        }
    }
}
