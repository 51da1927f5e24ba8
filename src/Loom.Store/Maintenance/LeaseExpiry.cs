using Loom.Core.Diagnostics;
using Loom.Raft;
using Loom.Store.Apply;
using Loom.Store.Commands;
using Microsoft.Extensions.Logging;

namespace Loom.Store.Maintenance;

/// <summary>
/// Proposes the expiry of leases when <see cref="LeaseTask"/> asks for it, and estimates the cluster time for
/// responses. It has only one proposal under way at a time, so that it does not flood a cluster without a quorum.
/// </summary>
internal sealed class LeaseExpiry(
    LoomStateMachine machine,
    TimeSpan heartbeat,
    Func<Command, CancellationToken, ValueTask<ProposalResult>> propose,
    ILogger log
)
{
    private const long RetryMilliseconds = 1000;

    // Each entry costs a round trip, so each is as full as allowed. Then 100,000 leases take 98 entries.
    private const int LeasesPerEntry = CommandLimits.MaxLeases;
    private const int KeysPerEntry = 10_000;

    private readonly LeaseTask task = new(heartbeat);
    private readonly LeaseClock clock = new();
    private Task underWay = Task.CompletedTask;
    private long retryAt;

    /// <summary>A task that completes when no proposal is under way.</summary>
    public Task UnderWay => underWay;

    /// <summary>Returns this member's estimate of the cluster time, in nanoseconds. Any thread may call it.</summary>
    public long ClusterTime(long now, RaftNodeStatus raft) => clock.Read(now, raft);

    public void Tick(long now, long date, RaftNodeStatus raft, bool leads, CancellationToken stop)
    {
        // Read the clock at each tick, so that a follower notes when it first saw the newest stamp.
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
        bool isPastDeadline = leads && machine.Current.NextLeaseDeadline <= date;
        if ((order != LeaseOrder.Nothing || isPastDeadline) && underWay.IsCompleted && now >= retryAt)
        {
            long dueAt = order == LeaseOrder.Expire ? raft.LogTime : -1;
            underWay = ExpireAsync(() => Next(machine, raft.Term, dueAt, date), now, stop);
        }
    }

    /// <summary>
    /// Returns the command for the leases that are due at a cluster time, or else for those whose deadline has passed.
    /// If there are none, the command only marks the time.
    /// </summary>
    public static LeaseExpireCommand Next(LoomStateMachine machine, long term, long clusterTime, long date) =>
        machine.ReadLeases(
            (leases, _) =>
                leases.Due(clusterTime, LeasesPerEntry, KeysPerEntry) is { Count: > 0 } due
                    ? new LeaseExpireCommand(term, [.. due.Order()])
                    : LeaseDeadlines.End(term, leases.PastDeadline(date, LeasesPerEntry, KeysPerEntry))
        );

    /// <summary>
    /// Proposes the expiry of leases, and continues at once while more are due, because each lease waits behind all
    /// that were due before it. Apply decides whether a lease really expires (rule T5), so one whose renewal entered
    /// the log first survives. An entry that expires no lease may have reached another leader, so the loop then stops
    /// until the next tick.
    /// </summary>
    private async Task ExpireAsync(Func<LeaseExpireCommand> next, long now, CancellationToken stop)
    {
        LeaseExpireCommand command = next();
        try
        {
            ProposalResult result;
            do
            {
                result = await propose(command, stop).ConfigureAwait(false);
            } while (result.Outcome.Extra > 0 && (command = next()).Ids.Count > 0);
        }
        catch (Exception exception) when (exception is LoomException or RaftException or OperationCanceledException)
        {
            retryAt = now + RetryMilliseconds;
            log.LogDebug(
                StoreEvents.LeaseExpiryRetried,
                exception,
                "{Count} leases could not be ended, and it will be tried again",
                command.Ids.Count
            );
        }
    }
}
