using Loom.Raft.Consensus;
using Loom.Raft.Model;
using Loom.Raft.Proposals;

namespace Loom.Raft.Replica;

/// <summary>Builds a replica's <see cref="RaftNodeStatus"/> from the current state of its parts.</summary>
internal sealed class StatusBuilder(
    ReplicaOptions options,
    RaftCore core,
    IReplicaLog log,
    CallAdmission gate,
    ApplyQueue applyQueue,
    StateExchange exchange,
    Checkpoints checkpoints,
    ReplicaEffects effects
)
{
    private readonly List<PeerView> peers = [];
    private Configuration listed = Configuration.Empty;
    private Configuration? listedNewest;
    private Configuration? listedCommitted;

    /// <summary>The reason why the log waits for disk space, or null if it does not (rule S6).</summary>
    public string? LogPause { get; set; }

    /// <summary>
    /// The applier's last report on whether it waits for disk space or for lost data. Its reason is null if the applier
    /// does not wait (rules S6 and S9).
    /// </summary>
    public ApplyPaused ApplyPause { get; set; } = new(null);

    public RaftNodeStatus Capture(bool holdsReadLease, WriteStall? wait)
    {
        UpdateList();
        core.Peers(peers);
        PeerStatus[] rows = new PeerStatus[peers.Count];
        for (int i = 0; i < rows.Length; i++)
        {
            long rtt = peers[i].RoundTripNanoseconds;
            rows[i] = new PeerStatus(peers[i].Id, false, peers[i].Match, rtt == 0 ? double.NaN : rtt / 1e6);
        }

        List<MemberId> missing = [];
        core.MissingMembers(missing);
        return new RaftNodeStatus
        {
            ClusterId = options.ClusterId,
            MemberId = options.Id,
            Role = ReportedRole(),
            Term = core.Term,
            Leader = core.Leader,
            LastIndex = log.LastIndex,
            CommitIndex = core.Commit,
            FeatureLevel = CommittedLevel(),
            AppliedIndex = applyQueue.Applied,
            ClusterTime = applyQueue.ClusterTime,
            LogTime = core.ClusterTime,
            ApplyHash = applyQueue.ApplyHash,
            NoQuorum = gate.NoQuorum,
            IsCutOff = gate.IsCutOff,
            WriteDelay = core.FlushTime,
            IsElecting = core.Leader.IsNone && core.HasHadLeader && !gate.IsCutOff,
            Failure = effects.Failure?.Message,
            LogBytes = log.SizeBytes,
            Listed = listed,
            Peers = rows,
            HoldsReadLease = holdsReadLease,
            ReadLeaseHolders = core.GrantedLeases is { Count: > 0 } leases ? [.. leases.Select(l => l.Holder)] : [],
            MissingMembers = missing,
            MissingVoters = missing.FindAll(id => IsVoter(id) || core.Configuration.OutgoingVoters.Contains(id)),
            CutLinks = core.Role == RaftRole.Leader ? CutLinks() : [],
            LastFailover = core.LastFailover,
            NextFailover = core.NextFailover,
            CheckpointIndex = checkpoints.Index,
            QuarantinedAt = exchange.QuarantinedAt,
            StatesDifferAt = exchange.StatesDifferAt,
            VersionConflict = exchange.VersionConflict,
            Wait = wait,
            LogPause = LogPause,
            ApplyPause = ApplyPause.Reason,
            ApplyLacksData = ApplyPause.LacksData,
        };
    }

    /// <summary>Lists the members anew if a configuration was appended, committed or rolled back.</summary>
    private void UpdateList()
    {
        Configuration committed = ShownMembers.CommittedOf(core.Configurations, core.Commit);
        if (!ReferenceEquals(listedNewest, core.Configuration) || !ReferenceEquals(listedCommitted, committed))
        {
            listedNewest = core.Configuration;
            listedCommitted = committed;
            listed = ShownMembers.Of(core.Configurations, core.Commit);
        }
    }

    /// <summary>Returns the feature level of the newest committed configuration.</summary>
    private int CommittedLevel()
    {
        IReadOnlyList<ConfigurationAt> all = core.Configurations;
        int last = all.Count - 1;
        while (last > 0 && all[last].Index > core.Commit)
        {
            last--;
        }

        return all[last].Configuration.FeatureLevel;
    }

    private bool IsVoter(MemberId id) => core.Configuration.Find(id)?.Role == MemberRole.Voter;

    /// <summary>
    /// Returns the pairs of other voters that have no connection with each other, as they have told this leader. A
    /// member reports its connections by position in the configuration, so its report counts only once it has that
    /// configuration.
    /// </summary>
    private CutLink[] CutLinks()
    {
        IReadOnlyList<Member> members = core.Configuration.Members;
        List<CutLink> cuts = [];
        foreach (PeerView peer in peers)
        {
            if (peer.Hears == 0)
            {
                continue;
            }

            for (int i = 0; i < members.Count; i++)
            {
                MemberId other = members[i].Id;
                bool isCut = (peer.Hears & (1UL << i)) == 0 && other != peer.Id && other != options.Id;
                if (isCut && IsVoter(peer.Id) && IsVoter(other))
                {
                    cuts.Add(peer.Id < other ? new CutLink(peer.Id, other) : new CutLink(other, peer.Id));
                }
            }
        }

        return cuts.Count == 0 ? [] : [.. cuts.Distinct()];
    }

    private ReplicaRole ReportedRole()
    {
        if (effects.Failure is not null)
        {
            return ReplicaRole.Failed;
        }

        return gate.IsStopped && core.Role != RaftRole.Leader ? ReplicaRole.Stopped : RoleHere();
    }

    private ReplicaRole RoleHere() =>
        core.Role switch
        {
            RaftRole.Leader => ReplicaRole.Leader,
            RaftRole.Candidate or RaftRole.PreCandidate when core.Leader.IsNone => ReplicaRole.Candidate,
            _ => listed.Find(options.Id)?.Role switch
            {
                MemberRole.Standby or MemberRole.Suspended => ReplicaRole.Standby,
                MemberRole.Voter => ReplicaRole.Follower,
                // A newcomer that the leader has not admitted yet also counts as a learner (rule E1).
                _ => ReplicaRole.Learner,
            },
        };
}
