using System.Runtime.InteropServices;
using Loom.Raft.Consensus.ReadLeases;
using Loom.Raft.Model;

namespace Loom.Raft.Consensus;

/// <summary>
/// Follows a leader, or waits for one: accepts entries, learns what is committed, passes read requests on.
/// </summary>
internal sealed class Follower(CoreState state, ElectionTimer timer)
{
    private readonly ForwardedReads reads = new();
    private readonly CommitCounter counter = new(state);
    private readonly FollowerLease lease = new(state);

    /// <summary>
    /// Up to here this log equals that of the leader of this term: what it may be told to be committed.
    /// </summary>
    private long verified;

    /// <summary>
    /// What the leader of this term has said that its own log holds, flushed; counted as far as it is committed, for no
    /// change of leader takes that away from it (E1).
    /// </summary>
    private long leaderFlushed;

    /// <inheritdoc cref="leaderFlushed"/>
    public long LeaderHolds => Math.Min(leaderFlushed, state.Commit);

    /// <summary>The leader that was heard last, or this member if it has led since. None at a start.</summary>
    public MemberId LastLeader { get; private set; }

    /// <summary>When another leader was last heard.</summary>
    public long HeardAt { get; private set; } = long.MinValue;

    /// <summary>The voters that campaign before this one, as that leader said (<see cref="Successors"/>). Null: it has not.</summary>
    public VoterBits? Predecessors { get; private set; }

    /// <summary>
    /// S4: the leader's log no longer reaches back to this one; a snapshot at this index or above is needed. 0: none.
    /// </summary>
    public long NeededSnapshot { get; private set; }

    public long NextDeadline => Math.Min(Math.Min(timer.Deadline, reads.NextDeadline), LeaderLostAt);

    private long LeaderLostAt => state.Leader.IsNone ? long.MaxValue : HeardAt + state.ElectionTimeout + 1;

    public HeldLease ReadLease => lease.Held(verified);

    /// <summary>A new term: nothing is verified against its leader yet.</summary>
    public void ForgetVerified()
    {
        verified = leaderFlushed = 0;
        counter.Forget();
        lease.Forget();
    }

    /// <summary>The leader is alive.</summary>
    public void HearLeader()
    {
        Predecessors = LastLeader == state.Leader ? Predecessors : null;
        (LastLeader, HeardAt, state.LeaderHeardAt) = (state.Leader, state.Now, state.Now);
        timer.HearLeader();
    }

    /// <summary>E2. A connection that has ended is no silence, so earlier false alarms say nothing about it.</summary>
    public void SuspectLeader(bool isDisconnected)
    {
        timer.Shorten(isDisconnected ? state.Now : HeardAt + state.Suspicions.LeastSilence);
        state.Suspicions.Raise(isDisconnected ? MemberId.None : state.Leader, HeardAt);
    }

    /// <summary>The leader has stepped down, or has been silent for the election timeout.</summary>
    public void LoseLeader()
    {
        SetLeader(MemberId.None);
        if (timer.IsSticky)
        {
            timer.Shorten(state.Now);
        }
    }

    /// <summary>Reads that wait for the response of another leader are refused, and their caller asks again.</summary>
    public void SetLeader(MemberId leader)
    {
        if (leader != state.Leader)
        {
            state.Leader = leader;
            reads.Refuse(long.MaxValue, state.Output.Reads);
        }
    }

    public void Wake()
    {
        reads.Refuse(state.Now, state.Output.Reads);
        if (state.Now >= LeaderLostAt)
        {
            LoseLeader();
        }
    }

    public void OnAppend(Message m)
    {
        HearLeader();
        leaderFlushed = Math.Max(leaderFlushed, m.RejectHint);
        long previous = m.Index;
        IReadOnlyList<Entry> entries = m.Entries;
        long last = previous + entries.Count;
        if (!Precedes(m, out int skip))
        {
            RefuseAppend(m);
            return;
        }

        skip = SkipHeld(entries, skip);
        if (skip < entries.Count)
        {
            Append(entries, skip);
        }

        verified = Math.Max(verified, last);
        NeededSnapshot = 0;
        state.CommitTo(Math.Min(m.Commit, verified));

        lease.OnReceived(verified);

        // The match covers entries that may not be flushed yet: the response waits (L8).
        SendMatch(m.From, m.Round);
        if (m.Context != 0)
        {
            MatchReport.SendToAll(state, m.Context, verified);
            counter.Allow(last);
        }
    }

    /// <summary>A voter's match with the leader of this term (E9).</summary>
    public void OnReport(Message m)
    {
        if (m.From == state.Leader)
        {
            leaderFlushed = Math.Max(leaderFlushed, m.Index);
        }

        counter.OnReport(m.From, m.Index);
    }

    public void Flushed() => counter.Count();

    public void RenewLease() => lease.Renew(verified);

    public void OnLeaseResponse(Message m) => lease.OnResponse(m);

    /// <summary>
    /// The leader cannot send what this log lacks. What lies at or below the base here, or was installed meanwhile, it
    /// need not send: a response was lost.
    /// </summary>
    public void OnSnapshotNeeded(Message m)
    {
        HearLeader();
        long here = state.Log.Log.BaseIndex;
        if (m.Index > here && !state.Log.Holds(m.Index, m.LogTerm))
        {
            NeededSnapshot = m.Index;
            return;
        }

        verified = Math.Max(verified, Math.Max(m.Index, here));
        NeededSnapshot = 0;
        state.CommitTo(Math.Min(m.Commit, verified));
        SendMatch(m.From, round: 0);
    }

    /// <summary>
    /// The log stands on a snapshot at this index. All of it was committed in this term or before, so the leader of
    /// this term holds it: this log equals that one up to there.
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
            SendMatch(state.Leader, round: 0);
        }
    }

    /// <summary>This member leads: its own log is what counts.</summary>
    public void Lead()
    {
        (state.Leader, LastLeader, NeededSnapshot) = (state.Self, state.Self, 0);
        timer.HearLeader();
    }

    public void OnHeartbeat(Message m)
    {
        if (m.Promise > 0)
        {
            state.Promise(m.Promise);
        }

        HearLeader();
        if (m.Beat is { } beat)
        {
            Predecessors = new VoterBits(state.Quorum.Configuration, beat.Predecessors);
            if (beat.Silence > 0)
            {
                state.Suspicions.Refute(beat.Silence);
            }
        }

        MissingMembers.Read(state, m);
        leaderFlushed = Math.Max(leaderFlushed, m.RejectHint);

        // The leader says up to where this log was once flushed and equal to its own: after a restart in the same term
        // that is news.
        if (m.Index > verified && state.Log.Holds(m.Index, m.LogTerm))
        {
            verified = m.Index;
        }

        state.CommitTo(Math.Min(m.Commit, verified));
        if (m.Round > 0)
        {
            state.Send(
                new Message
                {
                    Kind = MessageKind.HeartbeatResponse,
                    From = state.Self,
                    To = m.From,
                    Term = state.Term,
                    Reject = state.Inputs.LacksState,
                    Context = state.Inputs.Hears,
                    Round = m.Round,
                    Promise = m.Promise,
                    Beat = m.Beat is null ? null : new Beat(0, state.Suspicions.Timeout, QuorumRoundTrip.Of(state)),
                }
            );
            lease.Renew(verified);
        }
    }

    public void RequestRead(ulong context)
    {
        if (state.Leader.IsNone || reads.IsFull)
        {
            state.Output.Reads.Add(new ReadResponse(context, -1));
            return;
        }

        reads.Add(context, state.Now + (ForwardedReads.Timeouts * state.ElectionTimeout));
        state.Send(
            new Message
            {
                Kind = MessageKind.ReadIndex,
                From = state.Self,
                To = state.Leader,
                Term = state.Term,
                Context = context,
                Incarnation = state.Options.Incarnation,
            }
        );
    }

    public void OnReadIndexResponse(Message m)
    {
        // A counter starts again with each process: a response meant for a former life names an index that may be too
        // old (R1).
        if (m.Incarnation == state.Options.Incarnation && reads.Remove(m.Context))
        {
            state.Output.Reads.Add(new ReadResponse(m.Context, m.Reject ? -1 : m.Index));
        }
    }

    /// <summary>
    /// True if this log holds the entry before the new ones. <paramref name="skip"/>: how many of them lie at or below
    /// the base, committed long ago.
    /// </summary>
    private bool Precedes(Message m, out int skip)
    {
        long below = state.Log.Log.BaseIndex - m.Index;
        skip = below <= 0 ? 0 : (int)Math.Min(below, m.Entries.Count);
        if (skip > 0 && skip == below && m.Entries[skip - 1].Term != state.Log.TermAt(state.Log.Log.BaseIndex))
        {
            throw LostWrites.From(state.Log.Log.BaseIndex, state.Commit);
        }

        return below > 0 || state.Log.Holds(m.Index, m.LogTerm);
    }

    /// <summary>
    /// Entries that are here already are neither written nor do they cut anything (L7): the append may be an old one,
    /// overtaken by later ones.
    /// </summary>
    private int SkipHeld(IReadOnlyList<Entry> entries, int skip)
    {
        while (skip < entries.Count && state.Log.Holds(entries[skip].Index, entries[skip].Term))
        {
            skip++;
        }

        return skip;
    }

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
        foreach (ref readonly Entry entry in rest)
        {
            if (entry.Kind == EntryKind.Configuration)
            {
                state.Configurations.Append(entry.Index, ConfigurationCodec.Decode(entry.Body.Span));
            }
        }

        state.ClusterTime.Appended(rest[^1].ClusterTime);
    }

    private void SendMatch(MemberId to, long round) =>
        state.SendAfterFlush(
            new Message
            {
                Kind = MessageKind.AppendResponse,
                From = state.Self,
                To = to,
                Term = state.Term,
                Index = verified,
                Round = round,
            }
        );

    /// <summary>
    /// Fast back-up (thesis 5.3): names the last place where the logs can agree, given the term the leader has at the
    /// refused place.
    /// </summary>
    private void RefuseAppend(Message m)
    {
        long hint = state.Log.LastWithTermAtMost(Math.Min(m.Index, state.Log.LastIndex), m.LogTerm);
        state.Send(
            new Message
            {
                Kind = MessageKind.AppendResponse,
                From = state.Self,
                To = m.From,
                Term = state.Term,
                Index = m.Index,
                Reject = true,
                RejectHint = hint,
                LogTerm = state.Log.TermAt(hint),
                Round = m.Round,
            }
        );
    }

    private static ReadOnlySpan<Entry> AsSpan(IReadOnlyList<Entry> entries) =>
        entries switch
        {
            Entry[] array => array,
            List<Entry> list => CollectionsMarshal.AsSpan(list),
            ArraySegment<Entry> segment => segment,
            _ => entries.ToArray(),
        };
}
