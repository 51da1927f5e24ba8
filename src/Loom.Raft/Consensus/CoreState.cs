using Loom.Raft.Consensus.Membership;
using Loom.Raft.Model;
using Loom.Raft.Quorums;

namespace Loom.Raft.Consensus;

/// <summary>
/// The state that all roles of a <see cref="RaftCore"/> share: the term, the vote, the log, the commit index, the
/// configurations, and the output of the current step.
/// </summary>
/// <remarks>
/// <para>All changes of the term, the vote and the commit index go through this class, and so do all messages. So it
/// enforces these invariants:</para>
/// <list type="bullet">
/// <item>The term and the commit index never decrease, and a vote never changes within its term (rule E3).</item>
/// <item>A message that promises something waits until that is flushed (rule L8).</item>
/// </list>
/// </remarks>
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

    /// <summary>The time of the current step, in ns. The core reads no clock (rule T1).</summary>
    public long Now { get; set; }

    public RaftRole Role { get; set; }

    public long Term { get; private set; } = hardState.Term;

    public MemberId Vote { get; private set; } = hardState.Vote;

    public MemberId Leader { get; set; }

    public long Commit { get; private set; }

    public bool MayVote { get; set; } = options.MayVote;

    public CoreInputs Inputs { get; } = new();

    /// <summary>How long a flush of this log has lately taken, in ns (<see cref="RaftCore.FlushTime"/>).</summary>
    public long FlushTime { get; set; }

    /// <summary>
    /// The time at which this member last heard a leader or, if it leads, last heard a whole quorum. Three election
    /// timeouts later it reports that it has no quorum (rule N5).
    /// </summary>
    public long LeaderHeardAt { get; set; }

    /// <summary>
    /// The time until which this member reports its links as slow, because they were too narrow when it led (rule E8).
    /// </summary>
    public long SlowLinksUntil { get; set; } = long.MinValue;

    /// <summary>
    /// The members that the leader cannot count on, as the leader last reported them (<see cref="MissingMembers"/>).
    /// </summary>
    public VoterBits Missing { get; set; }

    /// <summary>
    /// The newest term that is known to be flushed. Most messages of a later term wait for the flush (rule L8).
    /// </summary>
    public long TermOnDisk { get; set; } = hardState.Term;

    /// <summary>True if this member has readers, and so wants a read lease (<see cref="ReadLeaseWanted"/>).</summary>
    public bool WantsReadLease { get; set; }

    /// <summary>
    /// The time until which this member has promised neither to vote nor to campaign, in any term or role (rule G1).
    /// </summary>
    public long PromisedUntil { get; private set; } = long.MinValue;

    /// <summary>
    /// The max duration of a promise that the configuration in force allows, in ns. It is 0 if read leases are off.
    /// </summary>
    public long ReadLeaseDuration => Quorum.Configuration.ReadLeaseDuration.Ticks * 100;

    public MemberId Self => Options.Self;

    public CommitQuorum Quorum => Configurations.Quorum;

    public long ElectionTimeout => Options.ElectionTimeoutNanoseconds;

    /// <summary>
    /// True if this member is a voter in the configuration in force, and its data directory may vote (rule E1).
    /// </summary>
    public bool MayCampaign => MayVote && Quorum.IsVoter(Quorum.PositionOf(Self));

    /// <summary>
    /// Changes the term and the vote, and writes them to the log. They get there before any entry of that term, and
    /// before any message that depends on them can leave (rule L8).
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

    /// <summary>Raises the commit index, and returns whether it has moved. A lower index is ignored.</summary>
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

    /// <summary>Drops the entries up to an index from the start of the log. They must be committed (rule L9).</summary>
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
    /// Sets the commit index at a start, from the hint that the previous process has saved. The hint was true of the
    /// log at that time, so it counts only as far as this log reaches.
    /// </summary>
    public void Recover(long commitHint) => Commit = Math.Max(Log.Log.BaseIndex, Math.Min(commitHint, Log.LastIndex));

    /// <summary>Promises to elect no other leader for this many ns from now (rule G1).</summary>
    public void Promise(long duration) => PromisedUntil = Math.Max(PromisedUntil, Now + duration);

    /// <summary>
    /// Promises at a start to elect no other leader for the longest duration of a read lease, because the previous
    /// process may have promised a moment ago (rule G1). That was under a configuration of this log. A configuration
    /// can be skipped if a later one is committed, because all its leases have ended by then (rule G5).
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

    /// <summary>
    /// Sends a message that promises nothing. It leaves at once, unless it must wait for its term to be flushed (rule
    /// L8).
    /// </summary>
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

    /// <summary>
    /// Sends a message that promises what was just written to the log, once that is flushed (rule L8).
    /// </summary>
    public void SendAfterFlush(Message message)
    {
        if (WouldCountAsAnother(message))
        {
            return;
        }
        Output.AfterFlush.Add(message);
    }

    /// <summary>
    /// Updates <see cref="TermOnDisk"/> after a flush. A flushed entry proves that its term is flushed too, because a
    /// term is written before its entries in the same stream (rule L8).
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
    /// Returns whether a message must wait until its term is on this member's disk (rule L8). A pre-vote and its grant
    /// need not, because they speak of a term that no member has entered yet.
    /// </summary>
    private static bool WaitsForItsTerm(Message message) =>
        message switch
        {
            PreVoteRequest => false,
            PreVoteResponse response => !response.IsGranted,
            HeartbeatResponse response => !PromisesNothing(response),
            _ => true,
        };

    /// <summary>
    /// Returns whether a response to a heartbeat or to a chunk says only that this member knows no later term now. No
    /// crash makes that untrue, so it needs no flush.
    /// </summary>
    /// <remarks>
    /// If it waited for a slow flush, a new leader that needs this member would step down before the response came. The
    /// next leader would bring another term to flush, and so on for ever.
    /// </remarks>
    private static bool PromisesNothing(HeartbeatResponse response) => response is { Round: not 0, PromiseDuration: 0 };

    /// <summary>
    /// Returns whether a response must be dropped, because this data directory has the id of a voter but may not vote
    /// (rule E1). A leader would count the response for that voter. The handshake keeps such a directory out too, but
    /// safety must not rest on that alone.
    /// </summary>
    private bool WouldCountAsAnother(Message message) =>
        !MayVote
        && message is AppendAccepted or AppendRefused or HeartbeatResponse
        && Quorum.IsVoter(Quorum.PositionOf(Self));
}
