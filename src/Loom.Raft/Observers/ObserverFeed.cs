using System.Security.Cryptography.X509Certificates;
using Loom.Raft.Model;
using Loom.Raft.Snapshots;
using Loom.Raft.Transport;
using Microsoft.Extensions.Logging;

namespace Loom.Raft.Observers;

/// <summary>
/// A member as the source of observers. It runs on the thread pool, and the applier only leaves it a note (O6).
/// It feeds only while the member is current, so an observer needs no more than silence to know a bad source (O1).
/// </summary>
internal sealed class ObserverFeed : IObserverGate, IThreadPoolWorkItem
{
    /// <summary>A further observer is refused, and takes another source.</summary>
    public const int MostObservers = 1024;

    private readonly Lock gate = new();
    private volatile FeedLink[] links = [];
    private Configuration? admittedBy;
    private bool isWatching;
    private bool isClosed;
    private int isQueued;

    public ObserverFeed(
        IFeedMember member,
        RaftNodeOptions options,
        ChannelSettings channels,
        Func<long> now,
        ILogger log
    )
    {
        (Member, Options, Channels, Now, Log) = (member, options, channels, now, log);
        Captures = new SharedCaptures(Tail, member.CaptureAsync, member.ReleaseCapture, now);
        Pace = new SnapshotPace(options.SnapshotBytesPerSecond, () => member.IsBusy);
    }

    public IFeedMember Member { get; }

    public RaftNodeOptions Options { get; }

    public ChannelSettings Channels { get; }

    public Func<long> Now { get; }

    public ILogger Log { get; }

    public FeedTail Tail { get; } = new();

    public SharedCaptures Captures { get; }

    /// <summary>Of its own, so that observers do not delay the snapshot of a member.</summary>
    public SnapshotPace Pace { get; }

    public int Count => links.Length;

    public SourceView View
    {
        get
        {
            RaftNodeStatus own = Member.Status;
            return new(own.Term, own.Leader, Tail.LastIndex, own.LogTime);
        }
    }

    /// <summary>The applier's thread.</summary>
    public void Applied(IReadOnlyList<Entry> entries, UInt128 hash)
    {
        Tail.Add(entries, hash);
        if (links.Length > 0 && Interlocked.Exchange(ref isQueued, 1) == 0)
        {
            _ = ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
        }
    }

    /// <summary>One work item sends to all observers whose sockets have space.</summary>
    void IThreadPoolWorkItem.Execute()
    {
        _ = Interlocked.Exchange(ref isQueued, 0);
        Array.ForEach(links, static link => link.Send());
    }

    public HelloResponse Admit(PeerHello theirs, X509Certificate2? certificate)
    {
        (RaftNodeStatus status, Configuration members) = (Member.Status, Member.Configuration);
        PeerHello untold = PeerHello.Untold(ChannelKind.Observer);
        if (status.ClusterId == 0)
        {
            return new(HelloVerdict.Unavailable, "its cluster has not formed yet", untold);
        }

        if (RefusalOf(theirs, certificate) is var (verdict, reason))
        {
            return new(verdict, reason, untold);
        }

        // An observer that is refused here still learns of the other members.
        string? obstacle =
            status.NoQuorum ? "it has no quorum"
            : Count >= MostObservers ? $"it feeds {MostObservers} observers already"
            : null;
        PeerHello own = untold with { ClusterId = status.ClusterId, From = status.MemberId, Current = members };
        return new(obstacle is null ? HelloVerdict.Accepted : HelloVerdict.Unavailable, obstacle ?? "", own);
    }

    /// <summary>Null: the caller may observe, by the members as they are now.</summary>
    public (HelloVerdict Verdict, string Reason)? RefusalOf(PeerHello theirs, X509Certificate2? certificate) =>
        ObserverAdmission.Refusal(
            theirs,
            certificate,
            InitialConfiguration.TokenHash(Member.Token),
            Member.Status.ClusterId,
            Member.Configuration
        );

    public void Serve(ChannelWire wire, PeerHello theirs)
    {
        FeedLink link = new(this, wire, theirs);
        lock (gate)
        {
            if (isClosed || links.Length >= MostObservers)
            {
                link.HangUp("this member takes no further observer");
            }

            links = [.. links, link];
            Tail.MostBytes = FeedTail.FeedingBytes;
            _ = isWatching ? null : Task.Run(WatchAsync);
            isWatching = true;
        }

        _ = Task.Run(async () =>
        {
            await link.RunAsync().ConfigureAwait(false);
            lock (gate)
            {
                links = Array.FindAll(links, other => other != link);
            }
        });
    }

    /// <summary>Completes once the member has applied all that was committed before the call.</summary>
    /// <exception cref="RaftException">It has not within three election timeouts, or its state may be wrong.</exception>
    public async Task ConfirmAsync(CancellationToken token)
    {
        using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(token);
        limit.CancelAfter(3 * Options.ElectionTimeout);

        // A loop that hangs ends no call, so the wait has its own end.
        _ = await Member.ReadIndexAsync(false, limit.Token).AsTask().WaitAsync(limit.Token).ConfigureAwait(false);
        if (Member.Status.StatesDifferAt > 0)
        {
            throw RaftException.Corruption("the data of the members differs, and no majority agrees");
        }
    }

    /// <summary>The observers take other sources. No further one is fed.</summary>
    public void Close()
    {
        lock (gate)
        {
            isClosed = true;
        }

        HangUpAll("this member closes");
    }

    /// <summary>After <see cref="Close"/>. False: a capture is still being read, so the machine must stay open.</summary>
    public bool AwaitCaptures(TimeSpan limit) =>
        SpinWait.SpinUntil(
            () =>
            {
                Captures.Sweep(closes: true);
                return Captures.IsEmpty;
            },
            limit
        );

    private void HangUpAll(string reason) => Array.ForEach(links, link => link.HangUp(reason));

    /// <summary>Runs while there is an observer or a capture.</summary>
    private async Task WatchAsync()
    {
        Task confirming = Task.CompletedTask;
        using PeriodicTimer timer = new(FeedCodec.HeartbeatInterval);
        while (await timer.WaitForNextTickAsync().ConfigureAwait(false) && KeepsWatching())
        {
            Array.ForEach(links, static link => link.Tick());
            confirming = confirming.IsCompleted ? Task.Run(CheckAsync) : confirming;
        }
    }

    private bool KeepsWatching()
    {
        lock (gate)
        {
            isWatching = !isClosed && (links.Length > 0 || !Captures.IsEmpty);
            Tail.MostBytes = isWatching ? FeedTail.FeedingBytes : FeedTail.IdleBytes;
            return isWatching;
        }
    }

    private async Task CheckAsync()
    {
        try
        {
            await ConfirmAsync(CancellationToken.None).ConfigureAwait(false);
        }
        catch (Exception e) when (e is RaftException or OperationCanceledException)
        {
            HangUpAll("this member cannot confirm that it is current");
        }

        if (Member.Configuration is var members && !ReferenceEquals(members, admittedBy))
        {
            admittedBy = members;
            await Task.WhenAll(links.Select(link => link.AdmitAgainAsync())).ConfigureAwait(false);
        }

        Captures.Sweep();
        await Task.Delay(Options.ElectionTimeout).ConfigureAwait(false);
    }
}
