using Loom.Raft.Bootstrap;
using Loom.Raft.Consensus;
using Loom.Raft.DataDirectory;
using Loom.Raft.Diagnostics;
using Loom.Raft.Model;
using Loom.Raft.Replica;
using Loom.Raft.Topology;
using Microsoft.Extensions.Logging;

namespace Loom.Raft.Host;

/// <summary>
/// What the loop does for the members while the replica runs (E1, E4): tells the door who may come in, writes down what
/// is to be remembered of the others, and, as the leader, takes newcomers in.
/// </summary>
/// <param name="context">What all parts of the host share.</param>
/// <param name="running">The replica.</param>
/// <param name="autopilot">Moves the votes of lost members.</param>
/// <param name="rpc">Hears of the members that stop.</param>
internal sealed class MembershipTasks(
    HostContext context,
    RunningReplica running,
    AutopilotTask autopilot,
    MemberRpc rpc
)
{
    private const long ImproveInterval = 250_000_000;

    /// <summary>
    /// A member that leaves keeps its connections for so long, in ns: it may have asked for that itself, and wait for
    /// the response.
    /// </summary>
    private const long Farewell = 500_000_000;

    private readonly RaftCore core = running.Replica.Core;
    private readonly ClusterFormation formation = running.Peers.Formation;
    private readonly MemberDirectory directory = running.Directory;
    private readonly ILogger log = context.Log;
    private readonly List<PeerView> views = [];
    private readonly LeaderPlacementTask placement = new(context, running, autopilot.Members);
    private readonly DepartureTask departures = new(rpc, context.Now);
    private ConfigurationAt adopted;
    private bool adoptedIsCommitted;
    private bool announcesLineage;
    private int level = running.Replica.Core.Configuration.FeatureLevel;
    private long targetsVersion;
    private long improveAt;
    private long improvedVersion = -1;
    private long readySince;
    private long partAt = long.MaxValue;
    private volatile bool writingPeers;

    /// <summary>Every turn of the loop.</summary>
    public void Run(long at)
    {
        if (at >= improveAt)
        {
            Improve(at);
        }
        LookAround(at);
    }

    /// <summary>Who may come in, what the next hello says, and what the others are known to hold.</summary>
    public void Tell(Configuration configuration)
    {
        ConfigurationAt newest = core.Configurations[^1];
        bool committed = newest.Index <= core.Commit;
        if (newest != adopted || committed != adoptedIsCommitted)
        {
            (adopted, adoptedIsCommitted) = (newest, committed);
            // What was heard before may be of a member that has only now become one.
            improvedVersion = -1;
            foreach (MemberId unfit in formation.Adopt(core.Configurations, core.Commit))
            {
                running.Peers.Transport.HangUp(unfit);
            }
            if (committed)
            {
                // A member that has just been pinned may come in now (E1).
                running.Peers.Transport.Redial();
                NoteLevel(newest.Configuration.FeatureLevel);
            }
            core.MayVote = directory.Identity.MayVoteIn(configuration);
        }
        core.Inputs.Hears = running.Peers.Heard(configuration);
        formation.Report(core.NoQuorum(context.Now()) ? MemberId.None : core.Leader, running.Log.LastIndex);
        if (!announcesLineage && running.Applier.Lineage is { FormedAt: not 0 } lineage)
        {
            // Only a cluster that has had a leader takes the place of another (H4).
            announcesLineage = true;
            formation.Announce(lineage.Earlier);
        }
        if (core.Role == RaftRole.Leader)
        {
            core.Peers(views);
            foreach (PeerView peer in views)
            {
                Note(peer, core.Commit);
            }
        }
        else if (!core.Leader.IsNone)
        {
            formation.Acknowledged(core.Leader, core.LeaderHolds);
        }
    }

    private void NoteLevel(int committed)
    {
        if (committed > level)
        {
            level = committed;
            log.LogInformation(
                RaftEvents.FeatureLevelRaised,
                "The feature level of the cluster is now {Level}. Older versions of Loom cannot use its data or its new backups any more",
                committed
            );
        }
    }

    private void Note(PeerView peer, long commit)
    {
        formation.Acknowledged(peer.Id, Math.Min(peer.Match, commit));
        if (peer.Forgot && formation.Forgot(peer.Id))
        {
            log.LogError(
                RaftEvents.PeerLostData,
                "Member {Peer} refuses entries that it had acknowledged: it has lost data, and takes no part any more. Start it again: it then puts its data directory aside, and is filled from the others",
                peer.Id
            );
            running.Peers.Transport.HangUp(peer.Id);
        }
    }

    /// <summary>What the transport's threads have noticed.</summary>
    private void LookAround(long at)
    {
        if (formation.TargetsVersion is var version && version != targetsVersion)
        {
            targetsVersion = version;
            running.Peers.Reconcile(keepFormer: true);
            partAt = at + Farewell;
        }
        if (at >= partAt)
        {
            partAt = long.MaxValue;
            running.Peers.Reconcile(keepFormer: false);
        }
        if (formation.Accusation is { } what && !running.Board.HasFailed)
        {
            core.MayVote = false;
            directory.MarkForgotten(what);
            Exception end = formation.IsRemoved
                ? new RaftException(RaftErrorCode.Stopped, what)
                : ForgottenMark.OutOfDate(directory.Path, what);
            context.Inbox.Post(new HostFailed(end));
        }
        if (formation.SecondCluster is { } proof && !running.Board.HasFailed)
        {
            context.Inbox.Post(new HostFailed(directory.Mark(StopMark.SecondCluster, proof)));
        }
        if (formation.Successor is { } successor && !running.Board.HasFailed)
        {
            context.Inbox.Post(new HostFailed(directory.Mark(StopMark.Replaced, successor)));
        }
        if (!writingPeers && formation.TakePeersToWrite() is { } peers)
        {
            writingPeers = true;
            context.NewThread("loom peers", () => WritePeers(peers)).Start();
        }
    }

    /// <summary>On a thread of its own: it flushes, and the loop must not wait for that.</summary>
    private void WritePeers(byte[] peers)
    {
        try
        {
            directory.WritePeers(peers);
        }
        catch (IOException e)
        {
            // What is not remembered is only not noticed; whether the disk still serves is for the log to find out
            // (L1).
            log.LogWarning(
                RaftEvents.PeerMemoryNotWritten,
                "What is known of the other members' starts could not be written: {Reason}",
                e.Message
            );
        }
        writingPeers = false;
        context.Wake.Set();
    }

    /// <summary>
    /// The leader writes down what was heard of members (a standby's incarnation, changed client URLs: N5), takes
    /// newcomers in, puts them in their predecessors' places (E1), and moves the votes of members that are lost (E7) or stop (E14).
    /// </summary>
    private void Improve(long at)
    {
        improveAt = at + ImproveInterval;
        if (core.Role != RaftRole.Leader)
        {
            improvedVersion = -1;
            autopilot.Rest();
            _ = departures.Tick(null, autopilot.Members);
            placement.Rest();
            running.Board.Autopilot = null;
            return;
        }
        core.Peers(views);
        ProposedChange? advised = autopilot.Tick(core, views, directory.Identity.Id, running.Log.LastIndex, at);
        running.Board.Autopilot = autopilot.Advice;
        if ((Depart() ?? Replace(at) ?? Promote(at) ?? advised) is { } change)
        {
            log.LogInformation(RaftEvents.MembershipProposed, "Proposing: {Change}", change.What);
            context.Inbox.Post(new ConfigurationRequested(core.Configurations[^1], change.Configuration));
            return;
        }
        placement.Tick();
        long version = formation.Version;
        if (version == improvedVersion)
        {
            return;
        }
        if (formation.Improved() is not { } better)
        {
            improvedVersion = version;
        }
        else
        {
            context.Inbox.Post(new ConfigurationRequested(adopted, better));
        }
    }

    /// <summary>Only a confirmed leader knows that no earlier leader's change is still under way.</summary>
    private ProposedChange? Depart() =>
        departures.Tick(
            core.IsConfirmed && AutopilotTask.IsSettled(core) && !core.Configuration.IsJoint
                ? core.Configurations[^1]
                : null,
            autopilot.Members
        );

    private ProposedChange? Replace(long at) =>
        Replacement.Next(
            core.Configuration,
            formation.Newcomers,
            views,
            directory.Identity.Id,
            running.Log.LastIndex,
            context.Settings.Silence.Ticks * 100,
            at
        );

    private ProposedChange? Promote(long at)
    {
        long election = context.Options.ElectionTimeout.Ticks * 100;
        if (!Promotion.Ready(core.Configurations[^1], views, running.Log.LastIndex, election, at).Any())
        {
            readySince = at;
        }
        return Promotion.Next(core.Configurations[^1], views, running.Log.LastIndex, readySince, election, at);
    }
}
