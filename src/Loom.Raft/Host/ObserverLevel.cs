namespace Loom.Raft.Host;

/// <summary>
/// Finds out whether the observers can follow a feature level (O7). They are in no configuration, so each member is
/// asked for the level of its own.
/// </summary>
internal static class ObserverLevel
{
    private const string Topic = "loom.observer-level";

    /// <summary>Tells other members the newest level that all observers of this member speak.</summary>
    public static void Serve(MemberRpc rpc, Func<int> level) =>
        _ = rpc.Handle(Topic, (_, _) => ValueTask.FromResult(new[] { (byte)Math.Min(byte.MaxValue, level()) }));

    /// <summary>Why the cluster must stay below this level, with the way out; null: all observers can follow.</summary>
    public static async Task<string?> ObstacleAsync(
        MemberRpc rpc,
        int level,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) =>
        (await rpc.CallAllAsync(Topic, default, timeout, cancellationToken).ConfigureAwait(false))
            .Where(response => response.Member.Incarnation != 0)
            .Select(response =>
                response.Problem is { } problem
                    ? $"{problem} It may feed older observers, so try again when it responds"
                : response.Bytes.Span is [var spoken, ..] && spoken < level
                    ? $"{response.Member.Label} feeds an observer of an older version of Loom, so upgrade the observers first"
                : null
            )
            .FirstOrDefault(problem => problem is not null);
}
