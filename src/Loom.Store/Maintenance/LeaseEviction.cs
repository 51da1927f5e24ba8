using Loom.Core.Diagnostics;
using Loom.Core.Runtime;
using Loom.Raft;
using Loom.Store.Apply;
using Loom.Store.Commands;
using Microsoft.Extensions.Logging;

namespace Loom.Store.Maintenance;

/// <summary>
/// Proposes the end of the leases that <see cref="SilentLeases"/> names. It has its own timer, because a tick of the
/// maintenance would add up to 250 ms to a takeover. That timer runs only while a lease has a silence timeout.
/// </summary>
internal sealed class LeaseEviction(
    IRaftNode node,
    LeaseHeartbeats heartbeats,
    Func<Command, CancellationToken, ValueTask<ProposalResult>> propose,
    ILogger log
)
{
    /// <summary>The max number of proposals under way. Further silent leases wait for a later check.</summary>
    private const int MaxProposals = 4;

    /// <summary>The shortest time between two checks, so that the holders of one datacenter share entries.</summary>
    private const double MinWaitMilliseconds = 20;

    /// <summary>A task that completes when the timer has stopped, and no proposal is under way.</summary>
    public Task UnderWay { get; private set; } = Task.CompletedTask;

    private static TimeSpan Now => BootTime.Instance.GetElapsedTime(0);

    public void Tick(RaftNodeStatus raft, CancellationToken stop)
    {
        if (UnderWay.IsFaulted)
        {
            throw UnderWay.Exception;
        }

        if (UnderWay.IsCompleted && raft.Role != ReplicaRole.Observer && !heartbeats.IsEmpty)
        {
            UnderWay = RunAsync(stop);
        }
    }

    private async Task RunAsync(CancellationToken stop)
    {
        SilentLeases detector = new(heartbeats, FlushedAt);
        List<Task> proposals = [];
        while (!heartbeats.IsEmpty && !stop.IsCancellationRequested)
        {
            RaftNodeStatus raft = node.Status;
            bool leads = raft.Leader == raft.MemberId && !raft.NoQuorum;
            proposals.RemoveAll(proposal => proposal.IsCompletedSuccessfully);
            if (detector.Check(Now, leads ? raft.Term : null) is { } command && proposals.Count < MaxProposals)
            {
                proposals.Add(EvictAsync(command, stop));
            }

            double wait = Math.Max(MinWaitMilliseconds, (detector.NextCheck - Now).TotalMilliseconds + 1);
            await Task.Delay((int)wait, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        await Task.WhenAll(proposals).ConfigureAwait(false);
    }

    private async Task EvictAsync(LeaseExpireCommand command, CancellationToken stop)
    {
        try
        {
            await propose(command, stop).ConfigureAwait(false);
        }
        catch (Exception exception) when (exception is LoomException or RaftException or OperationCanceledException)
        {
            log.LogDebug(
                StoreEvents.LeaseExpiryRetried,
                exception,
                "{Count} leases could not be ended, and it will be tried again",
                command.Ids.Count
            );
        }
    }

    private TimeSpan? FlushedAt(LastHeartbeat last) =>
        (node as RaftNode)?.TimesOf(last.Index, last.Term).Durable is > 0 and long nanoseconds
            ? BootTime.Instance.GetElapsedTime(0, nanoseconds)
            : null;
}
