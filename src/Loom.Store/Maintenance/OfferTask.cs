using Loom.Raft;
using Loom.Store.Apply;

namespace Loom.Store.Maintenance;

/// <summary>
/// On an observer: offers its records to a source that has lost some (S9). Without a source it asks every member,
/// because members whose appliers wait for a record can feed no observer.
/// </summary>
internal sealed class OfferTask(IRaftNode node, LoomStateMachine machine)
{
    // A record that this observer lacks too is asked for again and again, until an operator mends its key.
    private const long PauseMilliseconds = 5000;

    private Task underWay = Task.CompletedTask;
    private long dueAt;

    /// <param name="now">Monotonic, in milliseconds.</param>
    /// <param name="raft">The replica's status.</param>
    /// <param name="stop">The store closes. It does not wait for an offer, which changes nothing here.</param>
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
        }
    }
}
