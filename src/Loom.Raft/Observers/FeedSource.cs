using Loom.Raft.Diagnostics;
using Loom.Raft.Model;
using Loom.Raft.Snapshots;
using Loom.Raft.Transport;
using Microsoft.Extensions.Logging;

namespace Loom.Raft.Observers;

/// <summary>
/// Feeds all observers of one member: it sends them the entries that the member has applied, and relays their writes
/// and reads.
/// </summary>
/// <remarks>
/// <para>One thread serves all observers, and no call blocks, so a slow observer delays neither the others nor the
/// member (rule O6).</para>
/// <para>The source feeds only while it can confirm that the member is up to date, and otherwise closes its
/// connections. So an observer needs no other sign than silence to recognize a bad source (rule O1).</para>
/// </remarks>
internal sealed class FeedSource
{
    private const long BatchBytes = 256 << 10;

    /// <summary>
    /// Sending new entries to all observers may take one part in this many of the thread's time, which is a fifth of a
    /// core. The thread pauses for the rest, and the entries that arrive during a pause are sent together.
    /// </summary>
    private const int PauseFactor = 5;
    private const long LongestPause = 20_000_000;

    /// <summary>
    /// A pause between two sends to all observers is skipped if it is below this many nanoseconds, so that with few
    /// observers each entry is sent at once.
    /// </summary>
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
        Member = member;
        Tail = tail;
        Options = options;
        Channels = channels;
        Now = now;
        this.log = log;
        Captures = new SharedCaptures(tail, member, now, log);
        Visits = new ObserverVisits(now, log);
        Pace = new SnapshotPace(options.SnapshotBytesPerSecond, () => member.IsBusy);
    }

    public IFeedMember Member { get; }

    public FeedTail Tail { get; }

    public RaftNodeOptions Options { get; }

    public ChannelSettings Channels { get; }

    public Func<long> Now { get; }

    /// <summary>
    /// Provides the dates for the responses to pings. It is null in the simulator, which has no dates.
    /// </summary>
    public MemberDates? Dates { get; init; }

    /// <summary>
    /// What the observers have reported about their clocks, as of the last heartbeat. Any thread may read it.
    /// </summary>
    public IReadOnlyList<ObserverClock> Clocks => clocks;

    public SharedCaptures Captures { get; }

    public ObserverVisits Visits { get; }

    /// <summary>
    /// The rate limit for snapshots to observers. It is separate, so that observers do not delay a snapshot for a
    /// member.
    /// </summary>
    public SnapshotPace Pace { get; }

    /// <summary>A shared buffer for encoding. Its content is valid only within one call.</summary>
    public WireWriter Scratch { get; } = new();

    public IReadOnlyList<FeedLink> Links => links;

    private long ElectionTimeout => Options.ElectionTimeout.Ticks * 100;

    public void Add(PolledConnection connection, PeerHello observer) => links.Add(new(this, connection, observer));

    /// <summary>
    /// Receives from all observers, sends them what is due, and tells the poller which sockets to wait for. Returns
    /// when it must be called again, in nanoseconds.
    /// </summary>
    public long Step(SocketPoller poller)
    {
        long now = Now();

        // Send a heartbeat at once for a new leader, because the observers retry their writes when they hear of one.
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

    /// <summary>
    /// Calls <paramref name="confirmed"/> once the member has applied all that was committed before this call. If the
    /// member cannot confirm that, the connection to the observer (<paramref name="link"/>) is closed.
    /// </summary>
    public void Confirm(FeedLink link, Action confirmed) => Member.ReadIndex(mayUseLease: false, index =>
        {
            if (IsCurrent(index))
            {
                Serve(link, confirmed, static (_, run) => run());
            }
            else
            {
                HangUp(link, "this member cannot confirm that it is current");
            }
        });

    /// <summary>
    /// Returns the encoded batch of the entries after <paramref name="cursor"/>, which is the last index that an
    /// observer was sent, or a heartbeat if there are none. It also returns the new cursor. Observers at the same
    /// cursor share the bytes.
    /// </summary>
    /// <exception cref="IOException">The tail no longer has these entries.</exception>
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

    /// <summary>Returns the name of a healthy observer that has yet to apply an index, or null (rule P10).</summary>
    public string? FindLaggard(long index)
    {
        // The loop does not end at the first, so that all observers are asked to report at the same time.
        string? laggard = null;
        foreach (FeedLink link in links)
        {
            if (link.IsApproaching(index))
            {
                laggard = link.Observer.Name;
            }
        }

        return laggard;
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

        // The observers' callers are waiting, and another member may have a leader. An observer that is receiving a
        // snapshot stays, because it has no callers and would have to start over.
        if (Member.Status.IsCutOff)
        {
            ForEach(now, static (link, _) =>
                _ = link.IsCopying ? 0 : throw new IOException("this member has no leader")
            );
        }

        // This member applies nothing while its disk hangs, so its observers would only fall behind.
        if (Member.Status.Wait is { Cause: StallCause.Disk } flush && now >= flush.OverdueAt)
        {
            ForEach(now, static (link, _) =>
                _ = link.IsCopying ? 0 : throw new IOException("the disk of this member hangs")
            );
        }

        // A removed member keeps its certificate, but must not continue as an observer (rule O5).
        if (Member.Configuration is var members && !ReferenceEquals(members, admittedBy))
        {
            admittedBy = members;
            ForEach(Member, static (link, member) =>
                _ = member.RefusalOf(link.Observer, link.Connection) is { } reason ? throw new IOException(reason) : 0
            );
        }
    }

    /// <summary>
    /// Runs a read barrier once in each election timeout, and closes all links if it fails or takes three of them. This
    /// one check detects a lost quorum, a hanging consensus loop and a hanging disk.
    /// </summary>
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
            checkingSince = null;
            checkAt = Now() + ElectionTimeout;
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
            Serve(links[i], state, step);
        }
    }

    /// <summary>Does some work for one observer. Any failure ends that observer's connection, and never the member.</summary>
    private void Serve<T>(FeedLink link, T state, Action<FeedLink, T> step)
    {
        try
        {
            step(link, state);
        }
        catch (Exception e)
        {
            HangUp(link, e.Message);
        }
    }

    private void HangUp(FeedLink link, string reason)
    {
        if (links.Remove(link))
        {
            // Without links there is no next heartbeat that would refresh the clocks.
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
