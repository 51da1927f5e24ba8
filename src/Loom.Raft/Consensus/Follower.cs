using System.Runtime.InteropServices;
using Loom.Raft.Consensus.ReadLeases;
using Loom.Raft.Model;

namespace Loom.Raft.Consensus;

/// <summary>
/// What a member does while it does not lead: it copies the leader's log, learns how much of it is committed, and asks
/// the leader about reads.
/// </summary>
/// <remarks>
/// <para>A follower's log may end with entries of a deposed leader, which were never committed and never will be. So it
/// accepts new entries only if it has the entry before them, with the same term as in the leader's log. Raft proves
/// that the two logs are then equal up to that entry. Where a new entry differs from an old one, the old one and all
/// after it are cut off.</para>
/// <para>Invariants:</para>
/// <list type="bullet">
/// <item>The follower commits only what it has verified against the leader of this term. Beyond that, an index that
/// the leader calls committed may hold a different entry here.</item>
/// <item>It tells the leader that it has an entry only after the flush, because the leader counts on that (rule
/// L8).</item>
/// <item>It never cuts a committed entry. A leader that demands it has lost acknowledged writes, and this member
/// stops with an error.</item>
/// </list>
/// </remarks>
internal sealed class Follower(CoreState state, ElectionTimer timer)
{
    private readonly ForwardedReads reads = new();
    private readonly CommitCounter counter = new(state);
    private readonly FollowerLease lease = new(state);

    /// <summary>
    /// The index up to which this log is known to equal that of this term's leader, whether flushed or not.
    /// </summary>
    private long verified;

    /// <summary>The highest index that this term's leader has reported as flushed in its own log.</summary>
    private long leaderFlushed;

    /// <summary>The time before which <see cref="OnChunk"/> sends no further response.</summary>
    private long nextChunkResponse = long.MinValue;

    /// <summary>
    /// The index up to which the leader's own disk surely holds the log. We remember it so that we can refuse that
    /// member if it comes back with a shorter log, for example from an old disk image (rule E1). Only the committed
    /// part counts, because a later leader may rightly truncate the rest.
    /// </summary>
    public long LeaderHolds => Math.Min(leaderFlushed, state.Commit);

    /// <summary>The leader that was heard last, or this member if it has led since. It is None after a start.</summary>
    public MemberId LastLeader { get; private set; }

    /// <summary>The time at which this member last heard another member as its leader.</summary>
    public long HeardAt { get; private set; } = long.MinValue;

    /// <summary>
    /// The voters that should campaign before this one if <see cref="LastLeader"/> dies (<see cref="Successors"/>), or
    /// null if that leader has not named them yet.
    /// </summary>
    public VoterBits? Predecessors { get; private set; }

    /// <summary>
    /// The index that a snapshot must reach, if the leader no longer has the entries that this log lacks (rule S4). It
    /// is 0 if no snapshot is needed.
    /// </summary>
    public long NeededSnapshot { get; private set; }

    public long NextDeadline => Math.Min(Math.Min(timer.Deadline, reads.NextDeadline), LeaderLostAt);

    public HeldLease ReadLease => lease.Held(verified);

    private long LeaderLostAt => state.Leader.IsNone ? long.MaxValue : HeardAt + state.ElectionTimeout + 1;

    /// <summary>Takes entries from the leader, and answers once they are flushed.</summary>
    public void OnAppend(AppendRequest request)
    {
        HearLeader();
        leaderFlushed = Math.Max(leaderFlushed, request.LeaderFlushed);
        if (!HasPreviousEntry(request, out int skip))
        {
            RefuseAppend(request);
            return;
        }

        skip = SkipHeld(request.Entries, skip);
        if (skip < request.Entries.Count)
        {
            Append(request.Entries, skip);
        }

        long last = request.PreviousIndex + request.Entries.Count;
        verified = Math.Max(verified, last);
        NeededSnapshot = 0;
        state.CommitTo(Math.Min(request.Commit, verified));
        lease.OnReceived(verified);
        SendMatchAfterFlush(request.From, request.Round);
        if (request.CounterBits != 0)
        {
            MatchReport.SendToAll(state, request.CounterBits, verified);
            counter.Allow(last);
        }
    }

    /// <summary>
    /// Learns the leader's commit index, and responds if the heartbeat asks for a confirmation of the leader (it has a
    /// round number).
    /// </summary>
    public void OnHeartbeat(Heartbeat heartbeat)
    {
        if (heartbeat.PromiseDuration > 0)
        {
            state.Promise(heartbeat.PromiseDuration);
        }

        HearLeader();
        if (heartbeat.Plan is { } plan)
        {
            Adopt(plan);
        }

        MissingMembers.Read(state, heartbeat);
        leaderFlushed = Math.Max(leaderFlushed, heartbeat.LeaderFlushed);

        // A restart forgets what was verified. The leader remembers it, so an idle log can still be committed.
        if (heartbeat.Match > verified && state.Log.Holds(heartbeat.Match, heartbeat.MatchTerm))
        {
            verified = heartbeat.Match;
        }

        state.CommitTo(Math.Min(heartbeat.Commit, verified));
        if (heartbeat.Round > 0)
        {
            ConfirmRound(heartbeat);
            lease.Renew(verified);
        }
    }

    /// <summary>
    /// Notes that a chunk of a large message has arrived from the leader, and tells the leader that this member is
    /// alive. It does so at most twice in a heartbeat interval.
    /// </summary>
    /// <remarks>
    /// On a slow link the heartbeats wait behind the chunks, in the socket's buffer. Without this response the leader
    /// would hear nothing for that time, and step down (rule P5).
    /// </remarks>
    public void OnChunk()
    {
        HearLeader();
        if (state.Now < nextChunkResponse)
        {
            return;
        }

        nextChunkResponse = state.Now + (state.Options.HeartbeatNanoseconds / 2);
        state.Send(
            new HeartbeatResponse(state.Self, state.Leader, state.Term)
            {
                Round = HeartbeatResponse.ToChunk,
                LacksState = state.Inputs.LacksState,
                ConnectedBits = state.Inputs.Hears,
            }
        );
    }

    /// <summary>
    /// Counts another voter's flush, so that this member can commit without waiting for the leader (rule E9).
    /// </summary>
    public void OnReport(AppendAccepted report)
    {
        if (report.From == state.Leader)
        {
            leaderFlushed = Math.Max(leaderFlushed, report.Match);
        }

        counter.OnReport(report.From, report.Match);
    }

    /// <summary>
    /// Checks after a flush of this member's own log whether a quorum now has further entries, so that it can commit
    /// them without waiting for the leader (rule E9).
    /// </summary>
    public void Flushed() => counter.Count();

    /// <summary>
    /// Notes that this member needs a snapshot. If its log already reaches that far, the leader has only missed a
    /// response, and gets another one.
    /// </summary>
    public void OnSnapshotNeeded(SnapshotNeeded message)
    {
        HearLeader();
        long baseIndex = state.Log.Log.BaseIndex;
        if (message.MinIndex > baseIndex && !state.Log.Holds(message.MinIndex, message.MinIndexTerm))
        {
            NeededSnapshot = message.MinIndex;
            return;
        }

        verified = Math.Max(verified, Math.Max(message.MinIndex, baseIndex));
        NeededSnapshot = 0;
        state.CommitTo(Math.Min(message.Commit, verified));
        SendMatchAfterFlush(message.From, round: 0);
    }

    /// <summary>
    /// Tells the leader that a snapshot has replaced the log up to this index. A snapshot holds only committed entries,
    /// and the leader has them all, so the two logs count as equal up to there.
    /// </summary>
    public void Installed(long index)
    {
        verified = Math.Max(verified, index);
        if (NeededSnapshot <= index)
        {
            NeededSnapshot = 0;
        }

        if (!state.Leader.IsNone)
        {
            SendMatchAfterFlush(state.Leader, round: 0);
        }
    }

    /// <summary>
    /// Asks the leader for a read index. It refuses at once if no leader is known, or too many requests wait.
    /// </summary>
    public void RequestRead(ulong requestId)
    {
        if (state.Leader.IsNone || reads.IsFull)
        {
            state.Output.Reads.Add(new ReadResponse(requestId, ReadResponse.Refused));
            return;
        }

        reads.Add(requestId, state.Now + (ForwardedReads.Timeouts * state.ElectionTimeout));
        state.Send(
            new ReadIndexRequest(state.Self, state.Leader, state.Term)
            {
                Incarnation = state.Options.Incarnation,
                RequestId = requestId,
            }
        );
    }

    public void OnReadIndexResponse(ReadIndexResponse response)
    {
        // Request ids start again with each process. A response to an earlier process may name too old an index (rule
        // R1).
        if (response.Incarnation == state.Options.Incarnation && reads.Remove(response.RequestId))
        {
            state.Output.Reads.Add(new ReadResponse(response.RequestId, response.ReadIndex));
        }
    }

    public void RenewLease() => lease.Renew(verified);

    public void OnLeaseGrant(ReadLeaseGrant grant) => lease.OnGrant(grant);

    public void OnLeaseRecall(ReadLeaseRecall recall) => lease.OnRecall(recall);

    /// <summary>
    /// Forgets all that was true of the last term's leader. The next leader may have a different log.
    /// </summary>
    public void ForgetVerified()
    {
        verified = 0;
        leaderFlushed = 0;
        counter.Forget();
        lease.Forget();
    }

    /// <summary>Notes a sign of life from the leader, which postpones the next election.</summary>
    public void HearLeader()
    {
        if (LastLeader != state.Leader)
        {
            Predecessors = null;
        }

        LastLeader = state.Leader;
        HeardAt = state.Now;
        state.LeaderHeardAt = state.Now;
        timer.HearLeader();
    }

    /// <summary>Brings the next election forward, because the failure detector suspects the leader (rule E2).</summary>
    /// <param name="isDisconnected">True if the leader's connection has ended, and the member acts at once. If the
    /// leader is only silent, the member first waits longer than its recent false alarms have lasted.</param>
    public void SuspectLeader(bool isDisconnected)
    {
        timer.Shorten(isDisconnected ? state.Now : HeardAt + state.Suspicions.MinSilence);
        state.Suspicions.Raise(isDisconnected ? MemberId.None : state.Leader, HeardAt);
    }

    /// <summary>Gives the leader up, because it has stepped down or has been silent for the election timeout.</summary>
    public void LoseLeader()
    {
        SetLeader(MemberId.None);
        if (timer.IsSticky)
        {
            timer.Shorten(state.Now);
        }
    }

    /// <summary>
    /// Changes the known leader. Reads that wait for the former one are refused, so that they ask the new one.
    /// </summary>
    public void SetLeader(MemberId leader)
    {
        if (leader != state.Leader)
        {
            state.Leader = leader;
            reads.Refuse(long.MaxValue, state.Output.Reads);
        }
    }

    /// <summary>Notes that this member has become the leader itself.</summary>
    public void Lead()
    {
        state.Leader = state.Self;
        LastLeader = state.Self;
        NeededSnapshot = 0;
        timer.HearLeader();
    }

    /// <summary>
    /// Handles the deadlines that have passed: those of read requests, and that of the leader's silence.
    /// </summary>
    public void Wake()
    {
        reads.Refuse(state.Now, state.Output.Reads);
        if (state.Now >= LeaderLostAt)
        {
            LoseLeader();
        }
    }

    /// <summary>
    /// Returns whether this log has the entry before those of the request, or a snapshot that covers it.
    /// </summary>
    /// <param name="request">The leader's request.</param>
    /// <param name="skip">The number of the request's entries that a snapshot or a checkpoint has already replaced
    /// here.</param>
    private bool HasPreviousEntry(AppendRequest request, out int skip)
    {
        long baseIndex = state.Log.Log.BaseIndex;
        long belowBase = baseIndex - request.PreviousIndex;
        skip = (int)Math.Clamp(belowBase, 0, request.Entries.Count);
        if (skip > 0 && skip == belowBase && request.Entries[skip - 1].Term != state.Log.TermAt(baseIndex))
        {
            throw LostWrites.From(baseIndex, state.Commit);
        }

        return belowBase > 0 || state.Log.Holds(request.PreviousIndex, request.PreviousTerm);
    }

    /// <summary>
    /// Returns the position in <paramref name="entries"/>, from <paramref name="skip"/> on, of the first entry that
    /// this log does not have yet. Entries that it has must not be written again: the request may be a late one, and
    /// writing would cut off newer entries that we have acknowledged (rule L7).
    /// </summary>
    private int SkipHeld(IReadOnlyList<Entry> entries, int skip)
    {
        while (skip < entries.Count && state.Log.Holds(entries[skip].Index, entries[skip].Term))
        {
            skip++;
        }

        return skip;
    }

    /// <summary>
    /// Appends the leader's entries to the log, except for the first <paramref name="skip"/> of them, and cuts off
    /// whatever the log had at their indexes or after them.
    /// </summary>
    private void Append(IReadOnlyList<Entry> entries, int skip)
    {
        long first = entries[skip].Index;
        if (first <= state.Commit)
        {
            throw LostWrites.From(first, state.Commit);
        }

        ReadOnlySpan<Entry> rest = AsSpan(entries)[skip..];
        if (first <= state.Log.LastIndex)
        {
            state.Configurations.CutFrom(first);
            state.Log.Forget();
        }

        state.Log.Log.Append(rest);

        // A configuration is in force as soon as it is in the log, committed or not (rule E4).
        foreach (ref readonly Entry entry in rest)
        {
            if (entry.Kind == EntryKind.Configuration)
            {
                state.Configurations.Append(entry.Index, ConfigurationCodec.Decode(entry.Body.Span));
            }
        }

        state.ClusterTime.Appended(rest[^1].ClusterTime);
    }

    private void SendMatchAfterFlush(MemberId to, long round) =>
        state.SendAfterFlush(new AppendAccepted(state.Self, to, state.Term) { Match = verified, Round = round });

    /// <summary>Refuses a request, and names the last index at which the two logs can still be equal.</summary>
    private void RefuseAppend(AppendRequest request)
    {
        long from = Math.Min(request.PreviousIndex, state.Log.LastIndex);
        long hint = state.Log.LastWithTermAtMost(from, request.PreviousTerm);
        state.Send(
            new AppendRefused(state.Self, request.From, state.Term)
            {
                PreviousIndex = request.PreviousIndex,
                HintIndex = hint,
                HintTerm = state.Log.TermAt(hint),
                Round = request.Round,
            }
        );
    }

    private void Adopt(FailoverPlan plan)
    {
        Predecessors = new VoterBits(state.Quorum.Configuration, plan.Predecessors);
        if (plan.FalseSilence > 0)
        {
            state.Suspicions.Refute(plan.FalseSilence);
        }
    }

    private void ConfirmRound(Heartbeat heartbeat) =>
        state.Send(
            new HeartbeatResponse(state.Self, heartbeat.From, state.Term)
            {
                Round = heartbeat.Round,
                LacksState = state.Inputs.LacksState,
                ConnectedBits = state.Inputs.Hears,
                PromiseDuration = heartbeat.PromiseDuration,
                Report = heartbeat.Plan is null ? null : FailoverReport.Of(state),
            }
        );

    private static ReadOnlySpan<Entry> AsSpan(IReadOnlyList<Entry> entries) =>
        entries switch
        {
            Entry[] array => array,
            List<Entry> list => CollectionsMarshal.AsSpan(list),
            ArraySegment<Entry> segment => segment,
            _ => entries.ToArray(),
        };
}
