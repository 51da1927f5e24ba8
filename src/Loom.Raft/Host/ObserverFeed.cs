using System.Security.Cryptography.X509Certificates;
using Loom.Raft.Consensus;
using Loom.Raft.Model;
using Loom.Raft.Observers;
using Loom.Raft.Replica;
using Loom.Raft.Snapshots;
using Loom.Raft.Transport;

namespace Loom.Raft.Host;

/// <summary>
/// Connects observers to a member. It decides whether an observer is admitted, and passes the reads, writes and
/// captures of the <see cref="FeedThread"/> to the member's loop.
/// </summary>
internal sealed class ObserverFeed : IObserverGate, IFeedMember
{
    /// <summary>
    /// The max number of observers of one member. A further observer is refused, and chooses another source.
    /// </summary>
    public const int MostObservers = 1024;

    private readonly ReplicaHost host;
    private readonly HostContext context;

    public ObserverFeed(ReplicaHost host, HostContext context)
    {
        this.host = host;
        this.context = context;
        FeedSource source = new(this, Tail, context.Options, context.Settings.Channels, context.Now, context.PeerLog)
        {
            Dates = context.Dates,
        };
        Thread = new FeedThread(context, source);
        Visits = source.Visits;
    }

    public ObserverVisits Visits { get; }

    public FeedTail Tail { get; } = new();

    public FeedThread Thread { get; }

    public RaftNodeStatus Status => host.Board.Status;

    public Configuration Configuration => host.Board.Configuration;

    public Lineage Lineage => host.Lineage;

    public bool IsBusy => host.IsBusy;

    public IPeerLogins? Logins => context.Options.Logins;

    /// <summary>Passes newly applied entries on to the observers. The applier's thread calls it.</summary>
    public void Applied(IReadOnlyList<Entry> entries, UInt128 hash)
    {
        Tail.Add(entries, hash);
        if (Thread.Observers > 0)
        {
            Thread.Wake();
        }
    }

    public HelloResponse Admit(PeerHello theirs, X509Certificate2? certificate)
    {
        RaftNodeStatus status = Status;
        Configuration members = Configuration;
        PeerHello untold = PeerHello.Untold(theirs.Channel);
        if (status.ClusterId == 0)
        {
            return new(HelloVerdict.Unavailable, "its cluster has not formed yet", untold);
        }

        if ((RefusalOf(theirs, certificate) ?? ObserverLogin.Refusal(theirs, Logins)) is var (verdict, reason))
        {
            return new(verdict, reason, untold);
        }

        if (host.RestoreKind == RestoreKind.CopyWithSameToken)
        {
            return new(HelloVerdict.WrongCluster, $"its cluster is {RestoreOrigin.SameTokenAdvice}", untold);
        }

        // An observer that is refused here still learns who the other members are.
        string? obstacle =
            theirs.Channel == ChannelKind.ObserverRpc ? null
            : status.NoQuorum || status.IsCutOff ? "it has no quorum"
            : status.Wait is { Cause: StallCause.Disk or StallCause.LinkToLeader } wait
            && context.Now() >= wait.OverdueAt
                ? "its own writes do not complete"
            : Thread.Observers >= MostObservers ? $"it feeds {MostObservers} observers already"
            : null;
        PeerHello own = untold with { ClusterId = status.ClusterId, From = status.MemberId, Current = members };
        return new(obstacle is null ? HelloVerdict.Accepted : HelloVerdict.Unavailable, obstacle ?? "", own);
    }

    public bool TryServe(ChannelWire wire, PeerHello theirs) => Thread.TryAdd(wire, theirs);

    public void Respond(BulkConnection connection) => host.Handlers.ServeObserver(connection);

    public string? RefusalOf(PeerHello observer, PolledConnection connection) =>
        RefusalOf(observer, connection.Certificate)?.Reason;

    public void ReadIndex(bool mayUseLease, Action<long> done)
    {
        Action<long> respond = index => Thread.Post(() => done(index));
        ReadLease? lease = mayUseLease ? host.TakeReadLease() : null;
        if (lease is { } held && held.Index <= held.Applied)
        {
            respond(held.Index);
            return;
        }

        ReadRequest request = new(host.Deadline, respond) { Leased = (lease?.Term ?? 0, lease?.Index ?? 0) };
        if (!context.Reads.TryEnter(new ReadRequested(request), 0))
        {
            respond(-1);
        }
    }

    public void Relay(RelayRequested request, long bytes)
    {
        RelayRequested posting = new(
            request.Items,
            receipt => Thread.Post(() => request.Respond(receipt)),
            () => Thread.Post(request.Taken)
        );
        if (!host.TryWrite(posting, bytes))
        {
            posting.Refuse(ProposalRefusal.Overloaded);
            posting.Taken();
        }
    }

    public void Capture(Action<CapturedSnapshot?> done)
    {
        if (!host.TryPost(new CaptureRequested(Respond)))
        {
            Respond(null);
        }

        void Respond(CapturedSnapshot? captured)
        {
            if (!Thread.Post(() => done(captured)))
            {
                captured?.State.Dispose();
            }
        }
    }

    private (HelloVerdict Verdict, string Reason)? RefusalOf(PeerHello theirs, X509Certificate2? certificate) =>
        ObserverAdmission.Refusal(
            theirs,
            certificate,
            InitialConfiguration.TokenHash(host.Token),
            Lineage,
            Configuration
        );
}
