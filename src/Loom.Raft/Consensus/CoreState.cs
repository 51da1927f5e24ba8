using Loom.Raft.Consensus.Membership;
using Loom.Raft.Model;
using Loom.Raft.Quorums;

namespace Loom.Raft.Consensus;

/// <summary>
/// What all roles of a <see cref="RaftCore"/> share: term, vote, commit, configurations, log, and the output under
/// construction.
/// </summary>
internal sealed class CoreState(
    RaftCoreOptions options,
    IRaftLog log,
    HardState hardState,
    ConfigurationHistory configurations,
    ClusterTime clusterTime
)
{
    public RaftCoreOptions Options { get; } = options;

    public LogView Log { get; } = new(log);

    public ConfigurationHistory Configurations { get; } = configurations;

    public ClusterTime ClusterTime { get; } = clusterTime;

    public SeededRandom Random { get; } = new(options.Seed);

    public Output Output { get; } = new();

    public Suspicions Suspicions => field ??= new(this);

    /// <summary>Time of the step under way (T1).</summary>
    public long Now { get; set; }

    public RaftRole Role { get; set; }

    public long Term { get; private set; } = hardState.Term;

    public MemberId Vote { get; private set; } = hardState.Vote;

    public MemberId Leader { get; set; }

    public long Commit { get; private set; }

    public bool MayVote { get; set; } = options.MayVote;

    public CoreInputs Inputs { get; } = new();

    /// <summary><see cref="RaftCore.FlushTime"/>.</summary>
    public long FlushTime { get; set; }

    /// <summary>
    /// When this replica last heard a leader; on a leader: since when a CommitQuorum has been heard. NoQuorum begins 3E
    /// after it (N5).
    /// </summary>
    public long LeaderHeardAt { get; set; }

    /// <summary>The members that the leader cannot count on, as it said last (<see cref="MissingMembers"/>).</summary>
    public VoterBits Missing { get; set; }

    /// <summary>The newest term that is surely flushed: a message of a later one waits for the flush (L8).</summary>
    public long TermOnDisk { get; set; } = hardState.Term;

    /// <summary>This member has readers (<see cref="ReadLeaseWanted"/>).</summary>
    public bool WantsReadLease { get; set; }

    /// <summary>Before this time the member neither votes nor campaigns, in any term or role (G1).</summary>
    public long PromisedUntil { get; private set; } = long.MinValue;

    /// <summary>The longest promise that the configuration in force allows, ns; 0: there are no read leases.</summary>
    public long ReadLeaseDuration => Quorum.Configuration.ReadLeaseDuration.Ticks * 100;

    public MemberId Self => Options.Self;

    public CommitQuorum Quorum => Configurations.Quorum;

    public long ElectionTimeout => Options.ElectionTimeoutNanoseconds;

    /// <summary>A voter of the configuration in force that is not told to abstain (E1).</summary>
    public bool MayCampaign => MayVote && Quorum.IsVoter(Quorum.PositionOf(Self));

    /// <summary>
    /// Term and vote go to the log before any entry of that term, and before any message of it can leave (L8).
    /// </summary>
    public void SaveHardState(long term, MemberId vote)
    {
        if (term < Term || (term == Term && !Vote.IsNone && vote != Vote))
        {
            throw new InvalidOperationException(
                $"term {Term} with a vote for {Vote} cannot become term {term} with a vote for {vote}"
            );
        }

        Term = term;
        Vote = vote;
        Log.Log.SaveHardState(new HardState(term, vote));
    }

    /// <summary>Raises the commit index. True if it moved.</summary>
    public bool CommitTo(long index)
    {
        if (index <= Commit)
        {
            return false;
        }

        if (index > Log.LastIndex)
        {
            throw new InvalidOperationException(
                $"commit index {index} is beyond the last index {Log.LastIndex}: this log lost entries"
            );
        }

        Commit = index;
        Log.Log.SaveCommitHint(index);
        return true;
    }

    /// <summary>Committed entries leave the log (L9).</summary>
    public void Truncate(long index)
    {
        if (index > Commit)
        {
            throw new InvalidOperationException(
                $"entries up to {index} cannot leave the log: only {Commit} are committed"
            );
        }

        Log.Log.TruncateBelow(index);
        Configurations.DropBelow(index);
    }

    /// <summary>
    /// At the start: the hint of the former life. It is true of a log that held it; entries beyond the log are not here
    /// to be committed.
    /// </summary>
    public void Recover(long commitHint) => Commit = Math.Max(Log.Log.BaseIndex, Math.Min(commitHint, Log.LastIndex));

    /// <summary>Promises to elect no other leader for so many ns (G1).</summary>
    public void Promise(long duration) => PromisedUntil = Math.Max(PromisedUntil, Now + duration);

    /// <summary>
    /// At the start: the former process may have promised a moment ago (G1). It did so under a configuration of this log.
    /// Where a later one is committed, all leases of the earlier one have ended (G5).
    /// </summary>
    public void RecoverPromise()
    {
        IReadOnlyList<ConfigurationAt> all = Configurations.All;
        for (int i = 0; i < all.Count; i++)
        {
            long duration = all[i].Configuration.ReadLeaseDuration.Ticks * 100;
            if (duration > 0 && (i == all.Count - 1 || all[i + 1].Index > Commit))
            {
                Promise(duration);
            }
        }
    }

    /// <summary>Sends a message that promises nothing: at once, unless its term is not on disk yet (L8).</summary>
    public void Send(Message message)
    {
        if (WouldCountAsAnother(message))
        {
            return;
        }

        if (message.Term > TermOnDisk && WaitsForItsTerm(message))
        {
            Output.AfterFlush.Add(message);
        }
        else
        {
            Output.Now.Add(message);
        }
    }

    /// <summary>Sends a message that promises what was just written: after the flush (L8).</summary>
    public void SendAfterFlush(Message message)
    {
        if (WouldCountAsAnother(message))
        {
            return;
        }
        Output.AfterFlush.Add(message);
    }

    /// <summary>
    /// An entry of the newest flushed term proves that the term itself is flushed: it stands before its entries in the
    /// one stream (L8).
    /// </summary>
    public void LogFlushed()
    {
        long durable = Log.Log.DurableIndex;
        if (TermOnDisk < Term && durable > Log.Log.BaseIndex)
        {
            TermOnDisk = Math.Max(TermOnDisk, Log.TermAt(durable));
        }
    }

    /// <summary>
    /// Whether a message must wait until its term is on this member's disk (L8). A pre-vote and its grant speak of a term
    /// that no member has entered yet.
    /// </summary>
    private static bool WaitsForItsTerm(Message message) =>
        message switch
        {
            PreVoteRequest => false,
            PreVoteResponse response => !response.IsGranted,
            HeartbeatResponse response => !OnlyConfirmsRound(response),
            _ => true,
        };

    /// <summary>
    /// Such a response to a heartbeat says only that this member knows no later term now, and no crash makes that untrue.
    /// If it waited for a slow flush, a new leader that needs this member would step down before it came. The next leader
    /// would bring another term to flush, and so on for ever.
    /// </summary>
    private static bool OnlyConfirmsRound(HeartbeatResponse response) => response is { Round: > 0, PromiseDuration: 0 };

    /// <summary>
    /// This directory has the id of a voter, and may not vote (E1). A leader would count its responses for that voter, so
    /// it sends none. The handshake keeps such a directory out too, but safety must not rest on that alone.
    /// </summary>
    private bool WouldCountAsAnother(Message message) =>
        !MayVote
        && message is AppendAccepted or AppendRefused or HeartbeatResponse
        && Quorum.IsVoter(Quorum.PositionOf(Self));
}
