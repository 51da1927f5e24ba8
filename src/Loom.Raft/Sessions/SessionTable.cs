using System.Collections.Immutable;
using Loom.Raft.Model;

namespace Loom.Raft.Sessions;

/// <summary>
/// Remembers which writes were already applied, so that a write that is in the log twice is applied only once.
/// </summary>
/// <remarks>
/// <para>A sender that gets no response must retry, so the log may hold several copies of a write. All copies carry the
/// same id: the sender's <i>session</i>, and a <i>sequence</i> number in that session. This table keeps the outcome of
/// each applied id. It is replicated state: every replica feeds it the same entries in the same order, and checkpoints
/// and snapshots contain it. So all replicas skip the same copies, also after a restart or a change of leader (rules P1
/// and P2).</para>
/// <para>The table cannot keep every outcome. So each write also carries the sender's <i>floor</i>, below which the
/// sender will retry nothing. The table drops the outcomes below the floor, and refuses those sequences from then on.
/// For example, entry 12 has opened session 12, whose process sends "add 1 to the counter" as sequence 57:</para>
/// <list type="number">
/// <item>The leader appends the write at index 900, but the connection breaks before the sender hears of it. The sender
/// retries, and the leader appends the same write at index 903. Both entries commit.</item>
/// <item>At entry 900 the table does not know 57, so the verdict is <c>Apply</c>. The counter goes from 4 to 5, and the
/// table keeps that outcome.</item>
/// <item>At entry 903 the table finds 57, so the verdict is <c>Repeat</c>, with the kept outcome. The state machine
/// never sees this entry, and the counter stays 5.</item>
/// <item>The next write has sequence 58 and floor 58, so the table drops the outcome of 57. If a third, delayed copy of
/// 57 still reaches the log, it gets <c>StaleSequence</c> and is not applied either.</item>
/// </list>
/// <para>Invariants:</para>
/// <list type="bullet">
/// <item>Each sequence from the floor on is tracked by itself, up to 1,024 of them. The highest sequence alone would
/// not do: if 57 is lost and 58 is applied, the retry of 57 would look like a repeat.</item>
/// <item>Only a log entry opens a session, and its index is the session's id, so no id is used twice. A write of an
/// unknown session is refused. If it created the session, a retry after the session's expiry would be applied
/// again.</item>
/// <item>How the entries are split into batches changes nothing. A verdict counts at once, and only its outcome is
/// added later.</item>
/// </list>
/// <para>For each committed entry, the applier calls <see cref="Advance"/>, and then <see cref="Open"/> if the entry
/// opens a session, or <see cref="Decide"/> for each of its writes. Once the state machine has applied a write, the
/// applier calls <see cref="Record"/>.</para>
/// </remarks>
internal sealed class SessionTable
{
    /// <summary>The max number of open sessions. One more ends a session of the account that has the most.</summary>
    public const int MaxSessions = 4096;

    /// <summary>
    /// The max number of outcomes in all sessions together. One more ends sessions of the account that has the most.
    /// </summary>
    public const int MaxOutcomes = 262_144;

    /// <summary>How long an unused session lives: one hour of cluster time.</summary>
    public const long LifetimeNanoseconds = 3_600_000_000_000;

    private readonly int maxSessions;
    private readonly int maxOutcomes;

    /// <summary>The open sessions, ascending by id. Ids are log indexes, so a new session goes to the end.</summary>
    private readonly List<Session> sessions = [];

    /// <summary>
    /// The same sessions in the order of their last use. The one that has been unused longest comes first.
    /// </summary>
    private readonly LinkedList<Session> byLastUse = new();

    /// <summary>
    /// The owner of each open session. It is immutable, so that other threads can read it without a lock.
    /// </summary>
    private volatile ImmutableSortedDictionary<long, SessionOwner> owners = ImmutableSortedDictionary<
        long,
        SessionOwner
    >.Empty;
    private int outcomes;
    private long lastIndex;

    public SessionTable()
        : this(MaxSessions, MaxOutcomes) { }

    /// <summary>Creates a table with smaller limits, for tests.</summary>
    internal SessionTable(int maxSessions, int maxOutcomes)
    {
        this.maxSessions = maxSessions;
        this.maxOutcomes = maxOutcomes;
    }

    /// <summary>The number of open sessions.</summary>
    public int Count => sessions.Count;

    /// <summary>The number of outcomes that all sessions keep together.</summary>
    public int OutcomeCount => outcomes;

    /// <summary>
    /// Returns who opened a session, or null if it is not open on this replica. This is the only method of the table
    /// that any thread may call.
    /// </summary>
    public SessionOwner? OwnerOf(long session) => owners.TryGetValue(session, out SessionOwner owner) ? owner : null;

    /// <summary>
    /// Ends the sessions that have been unused for an hour (rule P2). Call it for every entry, whatever its kind. It
    /// goes by the time in the entry and not by a clock, so all replicas end a session at the same entry.
    /// </summary>
    public void Advance(long clusterTime)
    {
        // Cluster time never decreases, so the order of last use is the order of expiry.
        while (byLastUse.First?.Value is { } oldest && clusterTime - oldest.LastUsed > LifetimeNanoseconds)
        {
            End(oldest);
        }
    }

    /// <summary>
    /// Opens a session whose id is <paramref name="index"/>, the index of the opening entry. If the table is full, the
    /// account with the most sessions first loses the one that has been unused longest. So a user who opens thousands
    /// ends only its own (<see cref="Session.Account"/>).
    /// </summary>
    public void Open(long index, long clusterTime, in SessionOwner owner, ulong account = 0)
    {
        RequireLogOrder(index);
        Advance(clusterTime);
        if (sessions.Count >= maxSessions)
        {
            End(SessionsOfLargestAccount(static _ => 1).First());
        }

        Insert(new Session(index, owner) { LastUsed = clusterTime, Account = account });
        owners = owners.SetItem(index, owner);
    }

    /// <summary>
    /// Decides whether a write must be applied, is a repeat, or is refused, and lets its session forget the outcomes
    /// below <paramref name="floor"/>. After the verdict <see cref="SessionVerdict.Wait"/>, it is safe to call it again
    /// for the same write.
    /// </summary>
    /// <param name="index">The index of the write's entry.</param>
    /// <param name="clusterTime">The cluster time in that entry, in ns.</param>
    /// <param name="id">The write's session and sequence.</param>
    /// <param name="floor">The sequence below which the sender will retry nothing.</param>
    public SessionDecision Decide(long index, long clusterTime, ProposalId id, long floor)
    {
        RequireLogOrder(index);
        Advance(clusterTime);
        Session? session = FindSession(id.Session);
        if (session is null)
        {
            return new SessionDecision(SessionVerdict.SessionExpired);
        }

        Use(session, clusterTime);
        RaiseFloor(session, floor);
        SessionDecision decision = Classify(session, id.Sequence);
        if (decision.Verdict == SessionVerdict.Apply)
        {
            Reserve(session, id.Sequence);
        }

        return decision;
    }

    /// <summary>
    /// Keeps the outcome of a write whose verdict was <see cref="SessionVerdict.Apply"/>, for its retries. It does
    /// nothing if the session has ended since, or its sender has said that it will not retry this write.
    /// </summary>
    public void Record(ProposalId id, in Outcome outcome)
    {
        Session? session = FindSession(id.Session);
        if (session is not null && session.Window.Find(id.Sequence, out _) == OutcomeWindow.State.Pending)
        {
            session.Window.Set(id.Sequence, OutcomeWindow.State.Done, outcome);
        }
    }

    /// <summary>
    /// Looks a write up, and changes nothing. After a snapshot is installed, the proposer learns in this way what
    /// became of writes whose entries were never applied here (rule P3).
    /// </summary>
    /// <returns><c>Repeat</c> with the outcome if the write was applied, <c>StaleSequence</c> or <c>SessionExpired</c>
    /// if the table cannot tell any more, or null if the write was not applied and its caller must keep
    /// waiting.</returns>
    public SessionDecision? Find(ProposalId id)
    {
        Session? session = FindSession(id.Session);
        if (session is null)
        {
            return new SessionDecision(SessionVerdict.SessionExpired);
        }

        SessionDecision decision = Classify(session, id.Sequence);
        return decision.Verdict is SessionVerdict.Repeat or SessionVerdict.StaleSequence ? decision : null;
    }

    /// <summary>
    /// Returns the id of the first session that this owner opened, or 0 if there is none. A retry of the opening entry
    /// may have opened a second one, which the owner never uses (rule P2).
    /// </summary>
    public long FindSession(in SessionOwner owner)
    {
        foreach (Session session in sessions)
        {
            if (session.Owner == owner)
            {
                return session.Id;
            }
        }

        return 0;
    }

    /// <summary>
    /// Returns the table as bytes for a checkpoint or a snapshot. Equal tables give equal bytes. Each decided write
    /// must have its outcome by now.
    /// </summary>
    public byte[] Serialize() => SessionTableCodec.Encode(byLastUse, outcomes);

    /// <summary>Replaces the content of the table with bytes that <see cref="Serialize"/> has returned.</summary>
    public void Deserialize(ReadOnlySpan<byte> bytes)
    {
        List<Session> read = SessionTableCodec.Decode(bytes);
        sessions.Clear();
        byLastUse.Clear();
        outcomes = 0;
        lastIndex = 0;

        // The bytes have the sessions in the order of their last use, so inserting them in turn restores that order.
        foreach (Session session in read)
        {
            outcomes += session.Window.Count;
            Insert(session);
        }

        // Replace all owners at once. Otherwise another thread could find a session missing, and take it for ended.
        owners = read.ToImmutableSortedDictionary(static session => session.Id, static session => session.Owner);
    }

    /// <summary>
    /// Returns whether the write with this sequence number in an open session is new, a repeat or refused. It changes
    /// nothing.
    /// </summary>
    private static SessionDecision Classify(Session session, long sequence)
    {
        if (sequence < session.Window.Floor)
        {
            return new SessionDecision(SessionVerdict.StaleSequence);
        }

        if (sequence - session.Window.Floor >= OutcomeWindow.Size)
        {
            return new SessionDecision(SessionVerdict.BeyondWindow);
        }

        return session.Window.Find(sequence, out Outcome outcome) switch
        {
            OutcomeWindow.State.Done => new SessionDecision(SessionVerdict.Repeat, outcome),
            OutcomeWindow.State.Pending => new SessionDecision(SessionVerdict.Wait),
            _ => new SessionDecision(SessionVerdict.Apply),
        };
    }

    /// <summary>Throws if an entry comes out of log order.</summary>
    private void RequireLogOrder(long index)
    {
        if (index < lastIndex)
        {
            throw new InvalidOperationException(
                $"entry {index} comes after entry {lastIndex}: sessions follow the log's order"
            );
        }

        lastIndex = index;
    }

    private void RaiseFloor(Session session, long floor)
    {
        int before = session.Window.Count;
        session.Window.RaiseFloor(floor);
        outcomes -= before - session.Window.Count;
    }

    /// <summary>
    /// Records that the write with this sequence number is going to be applied, and ends other sessions if the table
    /// has too many outcomes. The sequence counts at once, before its outcome is known, so that the batching of entries
    /// has no effect on which sessions end.
    /// </summary>
    private void Reserve(Session session, long sequence)
    {
        if (outcomes >= maxOutcomes)
        {
            MakeRoomForOutcome(session);
        }

        int before = session.Window.Count;
        session.Window.Set(sequence, OutcomeWindow.State.Pending, default);
        outcomes += session.Window.Count - before;
    }

    /// <summary>
    /// Ends sessions of the account with the most outcomes until one more fits, but never the session that writes.
    /// </summary>
    private void MakeRoomForOutcome(Session writing)
    {
        foreach (Session other in SessionsOfLargestAccount(one => one == writing ? 0 : one.Window.Count))
        {
            if (outcomes >= maxOutcomes && other != writing)
            {
                End(other);
            }
        }
    }

    /// <summary>
    /// Returns a copy of the sessions of the account that weighs most, starting with the one unused longest. Of equal
    /// accounts it takes the one with the session unused longest, so all replicas choose alike.
    /// </summary>
    private IGrouping<ulong, Session> SessionsOfLargestAccount(Func<Session, int> weight) =>
        byLastUse.GroupBy(static session => session.Account).MaxBy(account => account.Sum(weight))!;

    private Session? FindSession(long id)
    {
        int at = PositionOf(id);
        return at < sessions.Count && sessions[at].Id == id ? sessions[at] : null;
    }

    /// <summary>Returns the position in the sorted list of the first session whose id is at least this one.</summary>
    private int PositionOf(long id) =>
        Bisection.First(0, sessions.Count, (sessions, id), static (at, s) => s.sessions[at].Id >= s.id);

    private void Insert(Session session)
    {
        sessions.Insert(PositionOf(session.Id), session);
        byLastUse.AddLast(session.Place);
    }

    private void End(Session session)
    {
        outcomes -= session.Window.Count;
        sessions.RemoveAt(PositionOf(session.Id));
        owners = owners.Remove(session.Id);
        byLastUse.Remove(session.Place);
    }

    private void Use(Session session, long clusterTime)
    {
        session.LastUsed = clusterTime;
        if (byLastUse.Last != session.Place)
        {
            byLastUse.Remove(session.Place);
            byLastUse.AddLast(session.Place);
        }
    }
}
