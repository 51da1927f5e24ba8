using Loom.Raft.Diagnostics;
using Loom.Raft.Model;
using Loom.Raft.Snapshots;
using Loom.Raft.Transport;
using Microsoft.Extensions.Logging;

namespace Loom.Raft.Observers;

/// <summary>
/// A member as the source of all its observers. One thread is in here, and no call waits (O6).
/// It feeds only while the member is current, so an observer needs no more than silence to know a bad source (O1).
/// </summary>
internal sealed class FeedSource
{
    private const long BatchBytes = 256 << 10;

    /// <summary>Rounds for all observers get a fifth of a core. Entries that come meanwhile travel together.</summary>
    private const int PauseFactor = 5;
    private const long LongestPause = 20_000_000;

    /// <summary>A shorter debt causes no pause, so a few observers get each entry at once.</summary>
    private const long ShortestPause = 1_000_000;

    private readonly ILogger log;
    private readonly List<FeedLink> links = [];
    private (long After, long Last, IReadOnlyList<ReadOnlyMemory<byte>> Parts)? shared;
    private Configuration? admittedBy;
    private long tickAt = long.MinValue;
    private long toldTerm;
    private long nextRound = long.MinValue;
    private long checkAt = long.MinValue;
    private long? checkingSince;
    private volatile ObserverClock[] clocks = [];

    public FeedSource(
        IFeedMember member,
        FeedTail tail,
        RaftNodeOptions options,
        ChannelSettings channels,
        Func<long> now,
        ILogger log
    )
    {
        (Member, Tail, Options, Channels, Now, this.log) = (member, tail, options, channels, now, log);
        Captures = new SharedCaptures(tail, member, now, log);
        Visits = new ObserverVisits(now, log);
        Pace = new SnapshotPace(options.SnapshotBytesPerSecond, () => member.IsBusy);
    }

    public IFeedMember Member { get; }

    public FeedTail Tail { get; }

    public RaftNodeOptions Options { get; }

    public ChannelSettings Channels { get; }

    public Func<long> Now { get; }

    /// <summary>Responds to pings. Null in the simulator, which has no dates.</summary>
    public MemberDates? Dates { get; init; }

    /// <summary>What the observers said of their clocks, as of the last heartbeat. Any thread may look.</summary>
    public IReadOnlyList<ObserverClock> Clocks => clocks;

    public SharedCaptures Captures { get; }

    public ObserverVisits Visits { get; }

    /// <summary>Of its own, so that observers do not delay the snapshot of a member.</summary>
    public SnapshotPace Pace { get; }

    /// <summary>For use within one call.</summary>
    public WireWriter Scratch { get; } = new();

    public IReadOnlyList<FeedLink> Links => links;

    private long ElectionTimeout => Options.ElectionTimeout.Ticks * 100;

    public void Add(PolledConnection connection, PeerHello observer) => links.Add(new(this, connection, observer));

    /// <summary>Does all that is due, and tells the poller what to wait for. Returns when to come again, in ns.</summary>
    public long Turn(SocketPoller poller)
    {
        long now = Now();

        // The observers repeat their writes when they hear of a new leader.
        if (now >= tickAt || (Member.Status is { Leader.IsNone: false } status && status.Term != toldTerm))
        {
            Tick(now);
        }

        ForEach(now, static (link, now) => link.Receive(now));
        Send();
        long dueAt = links.Count > 0 || !Captures.IsEmpty ? tickAt : long.MaxValue;
        foreach (FeedLink link in links)
        {
            poller.Watch(link.Connection, link.Receives);
            dueAt = Math.Min(dueAt, link.DueAt(nextRound));
        }

        Tail.MostBytes = dueAt == long.MaxValue ? FeedTail.IdleBytes : FeedTail.FeedingBytes;
        return dueAt;
    }

    /// <summary>Calls back once the member has applied all that was committed before, or hangs up.</summary>
    public void Confirm(FeedLink link, Action confirmed) => Member.ReadIndex(mayUseLease: false, index =>
        {
            if (IsCurrent(index))
            {
                confirmed();
            }
            else
            {
                HangUp(link, "this member cannot confirm that it is current");
            }
        });

    /// <summary>The entries behind a cursor, or a heartbeat. Observers at the same cursor share the bytes.</summary>
    /// <exception cref="IOException">The tail has dropped them.</exception>
    public (long Cursor, IReadOnlyList<ReadOnlyMemory<byte>> Parts) BatchAfter(long cursor)
    {
        if (shared?.After != cursor)
        {
            RaftNodeStatus own = Member.Status;
            FeedBatch batch = Tail.After(
                cursor,
                BatchBytes,
                new SourceView(own.Term, own.Leader, Tail.LastIndex, own.LogTime)
            ) ?? throw new IOException("it reads too slowly");
            shared = (
                cursor,
                batch.Entries is [.., var last] ? last.Index : cursor,
                batch.Bytes > Frame.MaxBody ? FeedCodec.PartsOf(batch) : [Encode(batch, FeedCodec.Encode)]
            );
        }

        return (shared.Value.Last, shared.Value.Parts);
    }

    public ReadOnlyMemory<byte> Encode<T>(T message, Action<WireWriter, T> encode)
    {
        Scratch.Clear();
        encode(Scratch, message);
        return Scratch.Written.ToArray();
    }

    public void HangUpAll(string reason)
    {
        while (links is [.., var last])
        {
            HangUp(last, reason);
        }
    }

    private void Send()
    {
        long now = Now();
        bool isRound = now >= nextRound;
        shared = null;
        ForEach((now, isRound), static (link, turn) => link.Send(turn.now, turn.isRound));
        if (isRound && shared is not null)
        {
            long end = Now();
            nextRound = Math.Min(
                Math.Max(nextRound, now - ShortestPause) + (PauseFactor * (end - now)),
                end + LongestPause
            );
        }

        shared = null;
    }

    private void Tick(long now)
    {
        toldTerm = Member.Status is { Leader.IsNone: false } status ? status.Term : toldTerm;
        tickAt = now + (FeedCodec.HeartbeatInterval.Ticks * 100);
        ForEach(now, static (link, now) => link.Tick(now));
        clocks = [.. links.Select(link => link.Clock).OfType<ObserverClock>()];
        Captures.Sweep();
        CheckCurrent(now);

        // Their callers wait, and another member may have a leader. A copy has no callers, and would begin again.
        if (Member.Status.IsCutOff)
        {
            ForEach(now, static (link, _) =>
                _ = link.IsCopying ? 0 : throw new IOException("this member has no leader")
            );
        }

        // This member applies nothing while its disk hangs, so its observers would only grow stale.
        if (Member.Status.Wait is { Cause: StallCause.Disk } flush && now >= flush.OverdueAt)
        {
            ForEach(now, static (link, _) =>
                _ = link.IsCopying ? 0 : throw new IOException("the disk of this member hangs")
            );
        }

        // A member that was removed keeps its certificate, and must not go on as an observer (O5).
        if (Member.Configuration is var members && !ReferenceEquals(members, admittedBy))
        {
            admittedBy = members;
            ForEach(Member, static (link, member) =>
                _ = member.RefusalOf(link.Observer, link.Connection) is { } reason ? throw new IOException(reason) : 0
            );
        }
    }

    /// <summary>One barrier covers a lost quorum, a loop that hangs and a disk that hangs.</summary>
    private void CheckCurrent(long now)
    {
        if (now - checkingSince > 3 * ElectionTimeout)
        {
            HangUpAll("this member cannot confirm that it is current");
            checkingSince = null;
        }

        if (checkingSince is null && now >= checkAt && links.Count > 0)
        {
            checkingSince = now;
            Member.ReadIndex(mayUseLease: false, index => OnChecked(now, index));
        }
    }

    private void OnChecked(long since, long index)
    {
        if (checkingSince == since)
        {
            (checkingSince, checkAt) = (null, Now() + ElectionTimeout);
            if (!IsCurrent(index))
            {
                HangUpAll("this member cannot confirm that it is current");
            }
        }
    }

    private bool IsCurrent(long readIndex) => readIndex >= 0 && Member.Status.StatesDifferAt == 0;

    private void ForEach<T>(T state, Action<FeedLink, T> step)
    {
        for (int i = links.Count - 1; i >= 0; i--)
        {
            try
            {
                step(links[i], state);
            }
            catch (Exception e)
            {
                HangUp(links[i], e.Message);
            }
        }
    }

    private void HangUp(FeedLink link, string reason)
    {
        if (links.Remove(link))
        {
            // Without a link there is no next heartbeat.
            clocks = links.Count == 0 ? [] : clocks;
            link.Dispose();
            log.LogDebug(
                RaftEvents.ObserverLeft,
                "The observer {Name} is fed no more: {Reason}",
                link.Observer.Name,
                reason
            );
        }
    }
}
