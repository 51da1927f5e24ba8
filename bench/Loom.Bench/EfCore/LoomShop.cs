using Loom.Bench.Cluster;
using Loom.Bench.Wan;
using static System.FormattableString;

namespace Loom.Bench.EfCore;

/// <summary>Three processes that each embed a member. One of them has the callers.</summary>
/// <param name="options">The options of the run.</param>
/// <param name="hasLeases">Whether the members use read leases.</param>
/// <param name="wan">The round trips between the members.</param>
internal sealed class LoomShop(ShopOptions options, bool hasLeases, Links wan) : ShopSystem
{
    /// <summary>The follower that has the callers.</summary>
    public const int Follower = 0;

    private readonly Members members = new(options, hasLeases, wan);

    public override string Title => members.Name;

    protected override ChildProcess Caller => members.Node(Follower);

    /// <summary>Starts the members, and copies the rows of PostgreSQL. The copy compares their checksums.</summary>
    public async Task StartAsync(PostgresShop source, CancellationToken token)
    {
        await members.StartAsync(token);
        await NodeCommands.PlaceLeaderAsync(members, token);
        await AtLeaderAsync<bool>($"copy {source.Connection}", TimeSpan.FromHours(1), token);
    }

    /// <summary>Makes one transfer after another at the leader, for some time.</summary>
    public Task TransferAtLeaderAsync(TimeSpan duration, CancellationToken token) =>
        AtLeaderAsync<bool>(Invariant($"transfer {duration.TotalMilliseconds:0}"), duration, token);

    public override ValueTask DisposeAsync() => members.DisposeAsync();

    private Task<T> AtLeaderAsync<T>(string line, TimeSpan duration, CancellationToken token) =>
        NodeCommands.CallAsync<T>(Title, members.Node(Links.Leader), line, duration, token);

    private sealed class Members(ShopOptions options, bool hasLeases, Links wan)
        : ConsolePeer(Path.Combine(options.Root, hasLeases ? "loom-leases" : "loom"))
    {
        public override string Name => hasLeases ? "Loom with read leases" : "Loom";

        public override string Meaning => "flushed on two of three members";

        protected override bool LoadOnLeaderOnly => true;

        public override bool Supports(string operation) => false;

        protected override IEnumerable<string> NodeArguments(int index, int[] ports, string directory) =>
            [
                ShopNode.Role,
                "member",
                Invariant($"{options.Rows}"),
                hasLeases.ToString(),
                directory,
                Invariant($"{index}"),
                string.Join(',', ports),
                string.Join(',', wan.Milliseconds),
            ];
    }
}
