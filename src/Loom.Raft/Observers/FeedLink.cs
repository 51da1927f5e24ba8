using Loom.Raft.Model;
using Loom.Raft.Snapshots;
using Loom.Raft.Transport;

namespace Loom.Raft.Observers;

/// <summary>
/// A source's connection to one observer. The source keeps little more for it than a cursor, which is the index of the
/// last entry sent. Any fault or exceeded limit throws, and that closes only this connection (rule O6).
/// </summary>
internal sealed class FeedLink(FeedSource source, PolledConnection connection, PeerHello observer) : IDisposable
{
    /// <summary>
    /// The maximum number of frames (pieces of messages) that are read from one observer before the others are served,
    /// so that an observer that sends without a pause does not delay the others.
    /// </summary>
    private const int MostFrames = 16;

    // The cursor while no entries are sent, because the observer waits for its snapshot or is not fed yet.
    private const long NoCursor = long.MaxValue;

    private readonly FeedRequests requests = new(source, observer.From, observer.Name);
    private long cursor = NoCursor;
    private long heardAt = source.Now();
    private FeedSnapshot? snapshot;
    private Stage stage;
    private bool isHeartbeatDue;
    private object? checkedUsers;

    private enum Stage
    {
        Greeted,
        Confirming,
        Fed,
        Refused,
        Ended,
    }

    public PeerHello Observer => observer;

    /// <inheritdoc cref="FeedRequests.Clock"/>
    public Model.ObserverClock? Clock => requests.Clock;

    public PolledConnection Connection => connection;

    /// <summary>True while the observer waits for its snapshot, or receives it.</summary>
    public bool IsCopying => snapshot is not null;

    /// <summary>
    /// True if the source reads from this socket now. It does not while the observer's last writes wait in the member's
    /// inbox.
    /// </summary>
    public bool Receives => !requests.IsRelaying;

    /// <summary>
    /// Returns the time in nanoseconds at which this connection to an observer next has work, even if no news comes
    /// from its socket or from the member. <paramref name="nextRound"/> is the time at which new entries next go to all
    /// observers.
    /// </summary>
    public long DueAt(long nextRound) =>
        (Receives && connection.IsReadable) || (connection.IsIdle && IsUrgent) ? long.MinValue
        : !connection.IsIdle ? long.MaxValue
        : Math.Min(snapshot?.DueAt ?? long.MaxValue, IsBehind ? nextRound : long.MaxValue);

    private bool IsBehind => cursor < source.Tail.LastIndex;

    private bool IsUrgent => isHeartbeatDue || requests.HasResponses || (IsBehind && cursor < requests.Awaited);

    /// <inheritdoc cref="FeedRequests.IsApproaching"/>
    public bool IsApproaching(long index) => stage == Stage.Fed && requests.IsApproaching(index);

    public void Receive(long now)
    {
        for (int frames = 0; frames < MostFrames && Receives && connection.IsReadable; frames++)
        {
            if (connection.Receive(source.Channels.MaxMessageBytes) is not var (kind, body))
            {
                continue;
            }

            heardAt = now;
            RequireLogin();
            if (stage == Stage.Fed)
            {
                requests.Take(kind, body.Span);
            }
            else
            {
                Subscribe(kind, body.Span);
            }
        }
    }

    /// <summary>
    /// Sends the responses, entries and snapshot chunks that are due, as far as the socket takes them.
    /// </summary>
    /// <param name="now">The monotonic clock, in nanoseconds.</param>
    /// <param name="isRound">True if new entries go to all observers now, and not only to those whose callers wait for
    /// them.</param>
    public void Send(long now, bool isRound)
    {
        if (connection.IsIdle && stage == Stage.Fed)
        {
            if (IsUrgent || (isRound && IsBehind))
            {
                requests.SendResponses(connection);
                SendEntries();
            }

            SendSnapshot(now);
        }

        connection.Flush(source.Scratch);
    }

    /// <summary>
    /// Schedules a heartbeat to the observer, and throws if that observer is silent or too slow. It is called once in
    /// each heartbeat interval.
    /// </summary>
    public void Tick(long now)
    {
        snapshot?.CheckAge(now);
        isHeartbeatDue = stage == Stage.Fed;
        if (now - heardAt > source.Channels.BulkSilenceLimit || !source.Tail.Continues(cursor))
        {
            throw new IOException(source.Tail.Continues(cursor) ? "it is silent" : "it reads too slowly");
        }
    }

    public void Dispose()
    {
        stage = Stage.Ended;
        snapshot?.Dispose();
        connection.Dispose();
    }

    private void Subscribe(FrameKind kind, ReadOnlySpan<byte> body)
    {
        if (stage != Stage.Greeted || kind != FrameKind.Subscribe)
        {
            throw new WireException($"an unexpected frame of kind {(byte)kind}");
        }

        Subscription request = FeedCodec.DecodeSubscription(body);
        if (request.LargestWrite > source.Options.MaxProposalBytes)
        {
            // A write that no source accepts would be retried forever, and would block its session.
            Refuse(
                $"the observer accepts larger writes than this member. Set its MaxProposalBytes to {source.Options.MaxProposalBytes}"
            );
            return;
        }

        stage = Stage.Confirming;
        source.Confirm(this, () => Begin(request));
    }

    /// <summary>
    /// Starts to feed the observer. The first message is a heartbeat, which tells the observer that this source is up
    /// to date (rule O1).
    /// </summary>
    private void Begin(Subscription request)
    {
        if (stage != Stage.Confirming || !Continues(request))
        {
            return;
        }

        long after = request.After;
        stage = Stage.Fed;
        connection.Send(FrameKind.Feed, source.BatchAfter(NoCursor).Parts);
        if (after > 0 && source.Tail.Continues(after))
        {
            snapshot = null;
            cursor = after;
        }
        else
        {
            snapshot = new FeedSnapshot(source, connection, after);
            cursor = NoCursor;
        }
    }

    /// <summary>
    /// Returns whether this member's log continues the state that the observer has, which may not be so after a restore
    /// or a loss of entries. If not, it tells the observer so. This member has just confirmed that it is up to date, so
    /// it has every entry that any source of the same history can have sent (rule H1).
    /// </summary>
    private bool Continues(Subscription request)
    {
        Lineage own = source.Member.Lineage;
        Ancestry theirs = request.Ancestry;
        if (theirs.Cluster == 0 || (theirs.Cluster == own.Cluster && own.Contains(request.Position)))
        {
            return true;
        }

        if (theirs.Cluster != own.Cluster && !own.Ancestry.Continues(theirs))
        {
            source.Visits.Refused(theirs.Cluster);
            Refuse(own.Ancestry.WhyNot(theirs));
            return false;
        }

        if (!own.Contains(request.LastWrite))
        {
            // An observer that ends deletes its copy, so this one must not be told to end (rule H3).
            source.Visits.IsNewer(observer.From, observer.Name, request.LastWrite.Index);
            Refuse(
                $"its cluster {own.Cluster:x} lacks writes that the observer has, because it was restored or its members went back to older copies of their disks. {ObserverVisits.Advice}"
            );
            return false;
        }

        connection.Send(FrameKind.NewHistory, source.Encode(own, static (_, _) => { }));
        stage = Stage.Refused;
        return false;
    }

    private void Refuse(string reason)
    {
        SnapshotRefusal refusal = new(RefusalReason.Failed, reason);
        connection.Send(FrameKind.SnapshotRefusal, source.Encode(refusal, TransferCodec.Encode));
        stage = Stage.Refused;
    }

    /// <summary>
    /// Throws if a change of the users has ended the observer's access (rule N9). It is called after the data to send is
    /// taken, so that nothing that was written after such a change goes out.
    /// </summary>
    private void RequireLogin()
    {
        if (source.Member.Logins is { Users: var users } logins && !ReferenceEquals(users, checkedUsers))
        {
            if (!ObserverLogin.MayStay(observer, logins))
            {
                throw new IOException("it must log in");
            }

            checkedUsers = users;
        }
    }

    private void SendEntries()
    {
        if (IsBehind || isHeartbeatDue)
        {
            (cursor, IReadOnlyList<ReadOnlyMemory<byte>> parts) = source.BatchAfter(cursor);
            RequireLogin();
            connection.Send(FrameKind.Feed, parts);
            isHeartbeatDue = false;
        }
    }

    private void SendSnapshot(long now)
    {
        RequireLogin();
        bool isComplete = snapshot?.Advance(now) == true;
        if (cursor == NoCursor && snapshot?.Index is { } index)
        {
            cursor = index;
        }

        if (isComplete)
        {
            snapshot!.Dispose();
            snapshot = null;
        }
    }
}
