namespace Loom.Raft.Host;

/// <summary>
/// Finds out whether all observers support a feature level, before the cluster raises it (rule O7). Observers are in no
/// configuration, so each member is asked about those that it feeds.
/// </summary>
internal static class ObserverLevel
{
    private const string Topic = "loom.observer-level";

    /// <summary>
    /// Registers the handler that tells other members the newest level that all of this member's observers speak.
    /// </summary>
    public static void Serve(MemberRpc rpc, Func<int> level) =>
        _ = rpc.Handle(Topic, (_, _) => ValueTask.FromResult(new[] { (byte)Math.Min(byte.MaxValue, level()) }));

    /// <summary>
    /// Returns why the cluster must stay below this level and what to do about it, or null if all observers support the
    /// level.
    /// </summary>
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
