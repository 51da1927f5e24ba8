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
/// The loop's recurring work on membership (rules E1 and E4). It tells the handshake's checks who may connect, and
/// stores what must be remembered about the other members. On the leader, it also proposes the changes that admit
/// newcomers and move votes.
/// </summary>
/// <param name="context">What all parts of the host share.</param>
/// <param name="running">The running replica.</param>
/// <param name="autopilot">Moves the votes of lost members.</param>
/// <param name="rpc">Receives the requests of members that want to stop.</param>
internal sealed class MembershipTasks(
    HostContext context,
    RunningReplica running,
    AutopilotTask autopilot,
    MemberRpc rpc
)
{
    private const long ImproveInterval = 250_000_000;

    /// <summary>
    /// The nanoseconds for which a removed member keeps its connections. It may have asked for its own removal, and be
    /// waiting for the response.
    /// </summary>
    private const long Farewell = 500_000_000;

    private readonly RaftCore core = running.Replica.Core;
    private readonly ClusterFormation formation = running.Peers.Formation;
    private readonly MemberDirectory directory = running.Directory;
    private readonly ILogger log = context.Log;
    private readonly List<PeerView> views = [];
    private readonly LeaderPlacementTask placement = new(context, running, autopilot.Members);
    private readonly DepartureTask departures = new(rpc, context.Now);
    private readonly MemberListCheck list = new(context, running);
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

    /// <summary>
    /// Proposes the next change of the members if a check for that is due, and acts on what handshakes have revealed.
    /// The loop calls it after each step.
    /// </summary>
    public void Run(long at)
    {
        if (at >= improveAt)
        {
            Improve(at);
        }
        LookAround(at);
        list.Run(core.Configuration, at);
    }

    /// <summary>
    /// Passes the core's current state to the code that checks handshakes: who may connect, what the next hello says,
    /// and how much of the log each peer is known to hold.
    /// </summary>
    public void Tell(Configuration configuration)
    {
        ConfigurationAt newest = core.Configurations[^1];
        bool committed = newest.Index <= core.Commit;
        if (newest != adopted || committed != adoptedIsCommitted)
        {
            adopted = newest;
            adoptedIsCommitted = committed;
            // Something that was heard earlier may be about a member that has only now entered the configuration.
            improvedVersion = -1;
            foreach (MemberId unfit in formation.Adopt(core.Configurations, core.Commit))
            {
                running.Peers.Transport.HangUp(unfit);
            }
            if (committed)
            {
                // A member whose directory has just been recorded (pinned) may now connect (rule E1).
                running.Peers.Transport.Redial();
                NoteLevel(newest.Configuration.FeatureLevel);
            }
            core.MayVote = directory.Identity.MayVoteIn(configuration);
        }
        core.Inputs.Hears = running.Peers.Heard(configuration);
        formation.Report(core.NoQuorum(context.Now()) ? MemberId.None : core.Leader, running.Log.LastIndex);
        if (!announcesLineage && running.Applier.Lineage is { TokenProof: not 0 } lineage)
        {
            // Only a cluster that has had a leader replaces another one (rule H4).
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
        directory.RecordLevel(committed);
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

    /// <summary>
    /// Acts on what the transport's threads have learned from handshakes: changed peers, and reasons why this member
    /// must stop.
    /// </summary>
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

    /// <summary>
    /// Stores what is remembered about the peers. It runs on its own thread, because the loop must not wait for the
    /// flush.
    /// </summary>
    private void WritePeers(byte[] peers)
    {
        try
        {
            directory.WritePeers(peers);
        }
        catch (IOException e)
        {
            // Without this file the member only detects fewer old copies. If the disk has failed, the log will notice
            // (rule L1).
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
    /// On the leader, proposes the next membership change, if one is needed. It moves the votes of members that stop
    /// (rule E14) or are lost (rule E7), admits newcomers, and puts them in their predecessors' places (rule E1). It
    /// also records what handshakes have revealed, such as a standby's incarnation or new client URLs (rule N5).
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

    /// <summary>
    /// Returns the change that moves the vote of a stopping member, or null. It waits until the leader has committed an
    /// entry of its own term, because only then can no earlier leader's change be in progress.
    /// </summary>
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
