using Loom.Raft.Consensus;
using Loom.Raft.Diagnostics;
using Loom.Raft.Model;
using Loom.Raft.Replica;
using Loom.Raft.Topology;
using Microsoft.Extensions.Logging;

namespace Loom.Raft.Host;

/// <summary>
/// Asks <see cref="LeaderPlacement"/> whether another voter would be a better leader than this one, and if so starts
/// the transfer.
/// </summary>
internal sealed class LeaderPlacementTask(HostContext context, RunningReplica running, MemberHealth members)
{
    private readonly LeaderPlacement placement = new(
        context.Options.PreferredDatacenters,
        context.Settings.LeaderHealth.Ticks * 100,
        context.Options.ElectionTimeout.Ticks * 100,
        members
    );

    /// <summary>Forgets all observations, because this member does not lead.</summary>
    public void Rest() => placement.Forget();

    public void Tick()
    {
        RaftCore core = running.Replica.Core;
        bool isSettled = !core.Configuration.IsJoint && core.Configurations[^1].Index <= core.Commit;
        if (!isSettled || core.Transferring)
        {
            return;
        }

        placement.Preferred = ClusterSettings.PreferredDatacentersOf(
            core.Configuration,
            context.Options.PreferredDatacenters
        );
        BetterLeader? better = placement.Tick(core.Configuration, core.Inputs.Hears, running.Replica.WriteOrigins);
        if (better is not null)
        {
            context.Log.LogInformation(RaftEvents.LeadershipMoves, "Leadership moves: {Reason}", better.Reason);
            context.Inbox.Post(new HandOver(better.Target));
        }
    }
}
