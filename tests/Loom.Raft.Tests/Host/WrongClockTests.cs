using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using Loom.Platform;
using Loom.Raft.Diagnostics;
using Loom.Raft.Model;
using Loom.TestSupport;
using Microsoft.Extensions.Logging;
using NUnit.Framework;

namespace Loom.Raft.Tests.Host;

/// <summary>Real members and an observer, of which one has a wrong clock (G8, T6).</summary>
[Category(Tier.Slow)]
internal sealed class WrongClockTests
{
    private const long Year = 365 * TimeSpan.TicksPerDay;

    [Test]
    public async Task A_clock_at_half_speed_gets_no_read_lease_and_the_leader_says_so()
    {
        using Events log = new();
        await using InProcessCluster<RaftNode> cluster = RaftNodeKind.NewThree();
        cluster.Settings().Change = options =>
            (options.FirstSettings, options.LoggerFactory) = ([$"{ClusterSettings.ReadLeases}=2s"], log);
        await cluster.StartAsync("east");
        await cluster.StartAsync("west");
        cluster.Settings().Now = static () => MonotonicClock.Nanoseconds / 2;
        await cluster.StartAllAsync("south");
        (IRaftNode east, IRaftNode west, IRaftNode south) = (cluster["east"], cluster["west"], cluster["south"]);

        // The right clocks go through two renewals each, while the wrong one asks just as often.
        HashSet<(IRaftNode, long)> leases = [];
        await Wait.UntilAsync(async () =>
        {
            if (south.Status.Role == ReplicaRole.Leader)
            {
                await south.TransferLeadershipAsync(east.Status.MemberId, RaftCalls.Soon());
            }

            Assert.That(south.TakeReadLease(), Is.Null);
            foreach (IRaftNode node in (IRaftNode[])[east, west])
            {
                _ = node.TakeReadLease() is { } lease && leases.Add((node, lease.Until));
            }

            return leases.CountBy(one => one.Item1).Count(one => one.Value > 2) == 2
                && log.Has(RaftEvents.ClockDiffers);
        });
        Assert.That(DifferingClocks(cluster.DirectoryOf("east")), Is.EqualTo([south.Status.MemberId.ToString()]));
    }

    [Test]
    public async Task The_others_tell_of_a_clock_that_stood_still()
    {
        using Events log = new();
        await using InProcessCluster<RaftNode> cluster = RaftNodeKind.NewThree();
        cluster.Settings().Change = options => options.LoggerFactory = log;
        await cluster.StartAsync("east");
        await cluster.StartAsync("west");
        long stoppedAt = long.MaxValue;
        const long Pause = 5_000_000_000;
        cluster.Settings().Now = () =>
        {
            // Each thread of the member that looks at its clock waits for the end of the pause.
            long from = Volatile.Read(ref stoppedAt);
            SpinWait.SpinUntil(() => MonotonicClock.Nanoseconds - from is < 0 or >= Pause);
            return MonotonicClock.Nanoseconds is var now && now >= from ? Math.Max(from, now - Pause) : now;
        };
        await cluster.StartAllAsync("south");
        MemberId south = cluster["south"].Status.MemberId;
        ClockReading Seen() => cluster["east"].Status.Peers.Single(peer => peer.Id == south).Clock;
        await Wait.UntilAsync(() => Seen().IsTrusted);

        Volatile.Write(ref stoppedAt, MonotonicClock.Nanoseconds);
        await Wait.UntilAsync(() => Seen().Pause is not null && log.Has(RaftEvents.ClockPaused));
        Assert.That(Seen().Pause!.Value.Lost, Is.InRange(1_000_000_000, Pause));
    }

    [Test]
    [Category(Tier.Full)]
    public async Task A_leader_and_an_observer_go_by_the_date_of_the_others_and_the_source_knows_the_observers_clock()
    {
        using Events log = new();
        await using InProcessCluster<RaftNode> cluster = RaftNodeKind.NewThree();
        cluster.Settings().Change = options => options.LoggerFactory = log;
        long[] errors = new long[3];
        string[] names = ["east", "west", "south"];
        foreach ((int i, string name) in names.Index())
        {
            cluster.Settings().Date = () => AgreedDate.SystemDate() + Volatile.Read(ref errors[i]);
            await cluster.StartAsync(name);
        }

        await Wait.UntilAsync(() => cluster.Running.All(node => node.Date.Offset is not null));
        string leader = await cluster.LeaderAsync();
        Volatile.Write(ref errors[Array.IndexOf(names, leader)], Year);
        await Wait.UntilAsync(() => log.Has(DateEvents.DateWrong));

        cluster.Settings().Date = static () => AgreedDate.SystemDate() - Year;
        cluster.Settings().Now = static () => MonotonicClock.Nanoseconds / 2;
        RaftNode observer = await cluster.StartAsync("edge", options =>
        {
            (options.InitialCluster, options.AdvertiseClientUrls) = ([], []);
            options.Seeds = [$"http://127.0.0.1:{cluster.Layout.PeerPortOf(leader)}"];
        });
        await ((IRaftNode)observer).ReadIndexAsync(RaftCalls.Soon());
        Assert.That(observer.Date.Offset, Is.Not.Null, "it is known after the first read");
        Assert.That(
            cluster.Running.Select(node => node.Date.Read()),
            Is.All.EqualTo(DateTimeOffset.UtcNow).Within(TimeSpan.FromMinutes(5))
        );

        await Wait.UntilAsync(() =>
            cluster.Running.SelectMany(node => node.Status.ObserverClocks).ToArray()
                is [{ Name: "edge", DateAhead.Days: -364 or -365, Rate.Faster: > -0.55 and < -0.45 }]
        );
        Array.Clear(errors);
        await Wait.UntilAsync(() => log.Has(DateEvents.DateRight));
    }

    private static List<object?> DifferingClocks(string directory)
    {
        List<object?> peers = [];
        using MeterListener listener = new();
        listener.InstrumentPublished = (instrument, own) =>
        {
            if (
                instrument.Name == "loom.raft.peer.clock_differs"
                && instrument.Meter.Tags!.Any(tag => Equals(tag.Value, directory))
            )
            {
                own.EnableMeasurementEvents(instrument);
            }
        };
        listener.SetMeasurementEventCallback<int>(
            (_, value, tags, _) =>
                peers.AddRange(tags.ToArray().Where(tag => value == 1 && tag.Key == "peer").Select(tag => tag.Value))
        );
        listener.Start();
        listener.RecordObservableInstruments();
        return peers;
    }

    private sealed class Events : ILoggerFactory, ILogger
    {
        private readonly ConcurrentDictionary<int, bool> seen = new();

        public bool Has(EventId id) => seen.ContainsKey(id.Id);

        public ILogger CreateLogger(string categoryName) => this;

        public void AddProvider(ILoggerProvider provider) { }

        public void Dispose() { }

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter
        ) => seen[eventId.Id] = true;
    }
}
