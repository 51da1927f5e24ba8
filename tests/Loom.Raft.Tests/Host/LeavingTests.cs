using System.Collections.Concurrent;
using Loom.Raft.Model;
using Loom.Raft.Topology;
using Loom.TestSupport;
using Microsoft.Extensions.Logging;
using NUnit.Framework;

namespace Loom.Raft.Tests.Host;

/// <summary>E14 and E15 with real nodes in this process: members stop, are removed, and give up their address.</summary>
[Parallelizable(ParallelScope.All)]
[Category(Tier.Slow)]
public sealed class LeavingTests
{
    private static readonly string[] Old = ["east1", "west1", "south1"];
    private static readonly string[] New = ["east2", "west2", "south2"];

    /// <summary>The autopilot is off, so only the members that stop can have moved the votes.</summary>
    [TestCase(true, TestName = "All voters stop at once, and the cluster goes on")]
    [TestCase(false, TestName = "The voters stop in turn, the leader first, and the cluster goes on")]
    public async Task Voters_leave(bool atOnce)
    {
        await using InProcessCluster<RaftNode> cluster = Create([.. Old, .. New]);
        cluster.Settings().Change = options =>
            (options.LeaveOnStop, options.AutopilotFailoverDelay) = (Old.Contains(options.Name), TimeSpan.Zero);
        await cluster.StartAllAsync();
        string leader = await cluster.LeaderAsync();
        await WriteAsync(cluster[leader]);
        RaftNode[] stopping = [.. Old.OrderBy(name => name != leader).Select(name => cluster[name])];
        foreach (RaftNode[] some in stopping.Chunk(atOnce ? 3 : 1))
        {
            await Task.WhenAll(some.Select(node => node.DisposeAsync().AsTask()));
            await WriteAsync(cluster["east2"]);
        }

        Assert.That(
            Roles(cluster["east2"]),
            Is.EqualTo("east1:Standby east2:Voter south1:Standby south2:Voter west1:Standby west2:Voter")
        );

        // A stop may be a restart. Then the member is a standby, and takes the vote at the next deployment.
        await cluster.StartAsync("east1", options => options.LeaveOnStop = false);
        await WriteAsync(cluster["east1"]);
        Assert.That(cluster["east1"].Status.Role, Is.EqualTo(ReplicaRole.Standby));
    }

    [TestCase("west1", 60, "its datacenter has no standby")]
    [TestCase("east1", 1, "after 1 s, ")]
    public async Task A_voter_without_a_fit_standby_warns_and_stops_as_a_voter(string voter, int seconds, string why)
    {
        await using InProcessCluster<RaftNode> cluster = Create([.. Old, "east2"]);
        Warnings log = new();
        await cluster.StartAsync(voter, options =>
            (options.LeaveOnStop, options.RequestTimeout, options.LoggerFactory) = (
                true,
                TimeSpan.FromSeconds(seconds),
                log
            )
        );
        await cluster.StartAllAsync([.. Old.Where(name => name != voter)]);
        await WriteAsync(cluster["south1"]);

        await cluster.StopAsync(voter);
        Assert.That(log.Lines, Has.One.Contains($"could not give its vote away: {why}"));
        await WriteAsync(cluster["south1"]);
        Assert.That(Roles(cluster["south1"]), Is.EqualTo("east1:Voter east2:Standby south1:Voter west1:Voter"));
    }

    [Test]
    public async Task A_dead_standby_is_removed_and_is_told_so_when_it_returns()
    {
        await using InProcessCluster<RaftNode> cluster = Create([.. Old, "east2"]);
        cluster.Settings().Change = options =>
            (options.AutopilotFailoverDelay, options.AutopilotRemovalDelay) = (
                TimeSpan.FromSeconds(1),
                TimeSpan.FromHours(1)
            );
        await StartWithStandbyAsync(cluster);
        await cluster.StopAsync("east2");

        await ChangeAsync(cluster["east1"], new([]) { Setting = (ClusterSettings.RemovalDelay, "5s") });
        await Wait.UntilAsync(() => cluster.Running.All(node => node.Configuration.Members.Count == 3));
        Assert.That(cluster["east1"].Configuration.Setting(DeadStandbys.Record), Is.Null);
        await IsToldItsRemovalAsync(cluster, "east2");
    }

    [Test]
    public async Task A_new_member_takes_the_address_of_a_dead_standby_and_not_of_a_live_one()
    {
        await using InProcessCluster<RaftNode> cluster = Create([.. Old, "east2"]);

        // A member counts as dead after two election timeouts. A stall of this machine must not be that long.
        cluster.Settings().Change = options => options.ElectionTimeout = TimeSpan.FromSeconds(4);
        await StartWithStandbyAsync(cluster);
        InitialMember successor = cluster.Layout.Members[3] with { Name = "east3" };
        MembershipChange add = new([
            MemberStep.Add(new MemberId(0xe3), "east3", "east", MemberRole.Standby, successor.PeerUrls),
        ]);
        Assert.That(
            await TryAsync(cluster["west1"], add),
            Does.Contain("east2 has the peer URL").And.Contain("was heard")
        );

        await cluster.StopAsync("east2");
        await Wait.UntilAsync(() => TryAsync(cluster["west1"], add), refusal => refusal is null);
        RaftNode joined = await cluster.StartAsync("east3", options =>
            (options.JoinOnly, options.InitialCluster) = (true, [.. cluster.Layout.Members.Take(3), successor])
        );
        await WriteAsync(joined);

        // Its old address is in use, so it returns at another one.
        InitialMember moved = cluster.Layout.Members[3] with { PeerUrls = [$"http://127.0.0.1:{FreePorts.Take()}"] };
        cluster.Settings().Change = options => options.InitialCluster = [.. cluster.Layout.Members.Take(3), moved];
        await IsToldItsRemovalAsync(cluster, "east2");
        await WriteAsync(joined);
        Assert.That(Roles(joined), Is.EqualTo("east1:Voter east3:Standby south1:Voter west1:Voter"));
    }

    /// <summary>The names without their digit are the datacenters. Those with a 1 vote.</summary>
    private static InProcessCluster<RaftNode> Create(string[] names) =>
        RaftNodeKind.NewCluster([
            .. names.Select(name => name[^1] == '1' ? $"{name}@{name[..^1]}" : $"{name}@{name[..^1]}/standby"),
        ]);

    /// <summary>The standby has been heard.</summary>
    private static async Task StartWithStandbyAsync(InProcessCluster<RaftNode> cluster)
    {
        await cluster.StartAllAsync();
        await Wait.UntilAsync(() =>
            cluster.Running.All(node => node.Configuration.Members.All(m => m.Incarnation != 0))
        );
    }

    /// <summary>It hears of it at its start, or a moment later if the others were slow to respond.</summary>
    private static async Task IsToldItsRemovalAsync(InProcessCluster<RaftNode> cluster, string name)
    {
        string? told;
        try
        {
            RaftNode back = await cluster.StartAsync(name, seekLimit: TimeSpan.FromSeconds(1));
            await Wait.UntilAsync(() => back.Status.Failure is not null);
            told = back.Status.Failure;
        }
        catch (RaftException refusal)
        {
            told = refusal.Message;
        }

        Assert.That(told, Does.Contain("it was removed"));
    }

    private static Task<string> ChangeAsync(RaftNode node, MembershipChange change) =>
        Wait.UntilAsync(() => TryAsync(node, change), refusal => refusal is null);

    /// <summary>Null: the change is made. Else why the cluster refuses it.</summary>
    private static async Task<string?> TryAsync(RaftNode node, MembershipChange change)
    {
        try
        {
            await RepeatAsync(async () => await node.ChangeMembersAsync(change));
            return null;
        }
        catch (MembershipRefusedException refusal)
        {
            return refusal.Message;
        }
    }

    private static Task WriteAsync(RaftNode node) => RepeatAsync(async () => await node.ProposeAsync("x"u8.ToArray()));

    /// <summary>A stall of this machine looks like a lost quorum.</summary>
    private static Task RepeatAsync(Func<Task> call) =>
        Wait.UntilAsync(async () =>
        {
            try
            {
                await call();
                return true;
            }
            catch (RaftException e) when (e.Code is RaftErrorCode.NoQuorum or RaftErrorCode.LeaderChanged)
            {
                return false;
            }
        });

    private static string Roles(RaftNode node) =>
        string.Join(' ', node.Configuration.Members.Select(m => $"{m.Name}:{m.Role}").Order(StringComparer.Ordinal));

    private sealed class Warnings : ILoggerFactory, ILogger
    {
        public ConcurrentQueue<string> Lines { get; } = [];

        public void AddProvider(ILoggerProvider provider) { }

        public ILogger CreateLogger(string categoryName) => this;

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => logLevel == LogLevel.Warning;

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter
        )
        {
            if (IsEnabled(logLevel))
            {
                Lines.Enqueue(formatter(state, exception));
            }
        }

        public void Dispose() { }
    }
}
