using System.Collections.Concurrent;
using Loom.Platform;
using Loom.Raft.Model;
using Loom.Raft.Snapshots;
using Loom.Raft.Tests.Transport;
using Loom.Raft.Transport;
using Microsoft.Extensions.Logging.Abstractions;
using NUnit.Framework;

namespace Loom.Raft.Tests.Snapshots;

/// <summary>A member without a replica: real sockets and threads, a source of a given state, and a fetcher.</summary>
internal sealed class TransferMember : ISnapshotOrigin, IReceivingReplica, IDisposable
{
    public const long Index = 1000;

    private readonly MemberId id;
    private readonly IReadOnlyList<PeerTarget> targets;
    private readonly string datacenter;
    private readonly string url;
    private readonly Thread fetching;
    private PeerTransport transport;
    private ulong captures;
    private volatile bool fetchFailed;

    public TransferMember(
        MemberId id,
        string datacenter,
        string url,
        IReadOnlyList<PeerTarget> targets,
        SourceLimits? limits = null,
        long bytesPerSecond = long.MaxValue / 4
    )
    {
        (this.id, this.datacenter, this.url, this.targets) = (id, datacenter, url, targets);
        Source = new SnapshotSender(
            this,
            new SnapshotPace(bytesPerSecond, static () => false),
            limits ?? new SourceLimits(),
            static () => MonotonicClock.Nanoseconds,
            NullLogger.Instance
        );
        Fetcher = new SnapshotReceiver(
            id,
            this,
            new FetchLimits
            {
                BackOffFirst = 1_000_000,
                BackOffMost = 20_000_000,
                Pause = 20_000_000,
                ProblemPause = 50_000_000,
            },
            static () => MonotonicClock.Nanoseconds,
            FetchLog
        );
        Events.OnServe = Source.Serve;
        transport = Open();
        fetching = new Thread(Fetch) { IsBackground = true };
        fetching.Start();
    }

    public ChannelEvents Events { get; } = new();

    public SnapshotSender Source { get; }

    public SnapshotReceiver Fetcher { get; }

    public LinesLog FetchLog { get; } = new();

    /// <summary>What it gives; null: it refuses.</summary>
    public byte[]? State { get; set; }

    public MemberId? Leader { get; set; }

    /// <summary>It is said to be filling its state itself.</summary>
    public bool SaysFetching { get; set; }

    public Action<ByteState> OnCaptured { get; set; } = static _ => { };

    public Action<ByteInstallation> OnBegun { get; set; } = static _ => { };

    public List<ByteState> Captured { get; } = [];

    public List<ByteInstallation> Begun { get; } = [];

    public BlockingCollection<(SnapshotManifest Manifest, ByteInstallation Installation)> Done { get; } = [];

    public ulong ClusterId => 1;

    public bool IsConnected => targets.All(target => transport.IsUp(target.Id, ChannelKind.Control));

    public (SnapshotManifest Manifest, ByteInstallation Installation) Take()
    {
        Assert.That(Done.TryTake(out (SnapshotManifest, ByteInstallation) done, 60_000), "no snapshot came");
        Assert.That(done.Item2.Completed && !done.Item2.Disposed);
        return done;
    }

    public SnapshotRefusal? Refuse(long minIndex) =>
        SaysFetching
            ? new SnapshotRefusal(RefusalReason.Fetching, "it fetches, too", Fetcher.Progress?.ReceivedBytes ?? 0)
        : State is null ? new SnapshotRefusal(RefusalReason.TooOld, "it has nothing")
        : null;

    public void Capture(Action<CapturedSnapshot?> captured)
    {
        StatePosition at = new(Index, 3, new byte[] { 9 });
        ByteState state = new(State!, at);
        OnCaptured(state);
        Captured.Add(state);
        Configuration configuration = new(
            PlacementGoal.Majority,
            [new Member(id, 1, "a", "dc", MemberRole.Voter, [], [])],
            []
        );
        captured(
            new CapturedSnapshot(
                new SnapshotManifest(
                    ++captures + id.Value * 100,
                    ClusterId,
                    id,
                    3,
                    at,
                    new ConfigurationAt(0, configuration),
                    Header: default
                ),
                state
            )
        );
    }

    public IReadOnlyList<SourceCandidate> Candidates() =>
        [
            .. targets.Select(t => new SourceCandidate(
                t.Id,
                t.Datacenter == datacenter,
                t.Id == Leader,
                transport.IsUp(t.Id, ChannelKind.Control),
                transport.StatusOf(t.Id).Rtt
            )),
        ];

    public BulkConnection Dial(MemberId source) => transport.Bulk.Dial(source);

    public void HangUp() => transport.Bulk.HangUp();

    public IStateInstallation BeginInstall(SnapshotManifest manifest, LoadMemory memory)
    {
        Assert.That(manifest.Header.ToArray(), Is.EqualTo(new byte[] { 1, 2, 3 }));
        ByteInstallation installation = new(manifest.At);
        OnBegun(installation);
        Begun.Add(installation);
        return installation;
    }

    public void Collected(SnapshotManifest manifest, IStateInstallation installation) =>
        Done.Add((manifest, (ByteInstallation)installation));

    /// <summary>Its process dies, as far as the others can see.</summary>
    public void Die()
    {
        Events.OnServe = static _ => { };
        transport.Dispose();
    }

    public void Dispose()
    {
        Fetcher.Stop();
        transport.Dispose();
        bool closed = Source.Close(MonotonicClock.Nanoseconds + 60_000_000_000);
        Assert.That(closed && fetching.Join(60_000), "a thread did not end");
        Assert.That((Events.Failure, fetchFailed), Is.EqualTo(((Exception?)null, false)), "a thread failed");
        Assert.That(Captured.All(c => c.Disposed), "a capture was not given back");
    }

    private void Fetch()
    {
        try
        {
            Fetcher.Run();
        }
        catch (Exception)
        {
            fetchFailed = true;
            throw;
        }
    }

    private PeerTransport Open()
    {
        PeerTransport opened = new(
            id,
            targets,
            [url],
            new Dictionary<string, TimeSpan>(),
            id.Value,
            ChannelTests.Context(
                Events,
                new ChannelSettings { PingInterval = 50_000_000, SilenceLimit = 20_000_000_000 },
                id
            )
        );
        opened.Start();
        return opened;
    }
}
