using Loom.Raft;
using Loom.Store.Apply;
using Loom.Store.Commands;
using Loom.Store.Diagnostics;
using Microsoft.Extensions.Logging;

namespace Loom.Store.Maintenance;

/// <summary>
/// Carries out what <see cref="LeaseTask"/> says, one proposal at a time, so that a cluster without a quorum is not
/// flooded; and tells the time for responses.
/// </summary>
internal sealed class LeaseExpiry(
    LoomStateMachine machine,
    TimeSpan heartbeat,
    Func<Command, CancellationToken, ValueTask<ProposalResult>> propose,
    ILogger log
)
{
    private const long RetryMilliseconds = 1000;

    // An entry takes a round trip, so each is as full as it may be: 100,000 leases take 98.
    private const int LeasesPerEntry = CommandLimits.MaxLeases;
    private const int KeysPerEntry = 10_000;

    private readonly LeaseTask task = new(heartbeat);
    private readonly LeaseClock clock = new();
    private Task underWay = Task.CompletedTask;
    private long retryAt;

    /// <summary>Ends with the proposal that is under way.</summary>
    public Task UnderWay => underWay;

    /// <summary>Cluster time as well as this member can tell it, ns. Any thread.</summary>
    public long ClusterTime(long now, RaftNodeStatus raft) => clock.Read(now, raft);

    public void Tick(long now, RaftNodeStatus raft, bool leads, CancellationToken stop)
    {
        // Those who do not lead keep their clock by it.
        _ = clock.Read(now, raft);
        LeaseOrder order = task.Tick(
            now,
            new LeaseView
            {
                Leads = leads,
                Term = raft.Term,
                LogTime = raft.LogTime,
                AppliedTime = raft.ClusterTime,
                NextExpiry = machine.Current.NextLeaseExpiry,
                Any = machine.Current.Leases > 0,
            }
        );
        if (order != LeaseOrder.Nothing && underWay.IsCompleted && now >= retryAt)
        {
            underWay = ExpireAsync(raft, order == LeaseOrder.Expire ? Due(raft) : [], now, stop);
        }
    }

    private List<long> Due(RaftNodeStatus raft)
    {
        List<long> due = machine.ReadLeases((leases, _) => leases.Due(raft.LogTime, LeasesPerEntry, KeysPerEntry));
        due.Sort();
        return due;
    }

    /// <summary>
    /// Goes on at once while more are due: a lease waits behind all that were due before it. Whether they are due is
    /// decided where the entry is applied (T5): one whose renewal went into the log before lives on. An entry that ends
    /// none may have met another leader, so the next look decides then.
    /// </summary>
    private async Task ExpireAsync(RaftNodeStatus raft, List<long> due, long now, CancellationToken stop)
    {
        try
        {
            ProposalResult result;
            do
            {
                result = await propose(new LeaseExpireCommand(raft.Term, due), stop).ConfigureAwait(false);
            } while (result.Outcome.Extra > 0 && (due = Due(raft)).Count > 0);
        }
        catch (Exception exception) when (exception is LoomException or RaftException or OperationCanceledException)
        {
            retryAt = now + RetryMilliseconds;
            log.LogDebug(
                StoreEvents.LeaseExpiryRetried,
                exception,
                "{Count} leases could not be ended, and it will be tried again",
                due.Count
            );
        }
    }
}
