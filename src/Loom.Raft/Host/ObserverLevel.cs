using Loom.Raft.Diagnostics;
using Loom.Raft.Model;
using Microsoft.Extensions.Logging;

namespace Loom.Raft.Host;

/// <summary>
/// Keeps the feature level where the observers can follow (O7). They are in no configuration, so the leader asks each
/// member for the level of its own. Used by the loop only.
/// </summary>
internal sealed class ObserverLevel(MemberRpc rpc, ILogger log)
{
    private const string Topic = "loom.observer-level";
    private const long AskInterval = 2_000_000_000;
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(1);

    private Task<IReadOnlyList<MemberResponse>>? asking;
    private long askedAt;
    private string? told;

    /// <summary>Tells the leader the newest level that all observers of this member speak.</summary>
    public static void Serve(MemberRpc rpc, Func<int> level) =>
        _ = rpc.Handle(Topic, (_, _) => ValueTask.FromResult(new[] { (byte)Math.Min(byte.MaxValue, level()) }));

    /// <summary>A better configuration with the level that is allowed now; null: nothing is left of it.</summary>
    public Configuration? Limit(Configuration better, Configuration current, long now)
    {
        if (better.FeatureLevel <= current.FeatureLevel || Allows(better.FeatureLevel, now))
        {
            return better;
        }

        Configuration rest = better with { FeatureLevel = current.FeatureLevel };
        return ConfigurationCodec.AreEqual(rest, current) ? null : rest;
    }

    private bool Allows(int level, long now)
    {
        if (asking is null || now - askedAt > AskInterval)
        {
            (asking, askedAt) = (rpc.CallAllAsync(Topic, default, Timeout), now);
        }

        if (!asking.IsCompletedSuccessfully)
        {
            return false;
        }

        string? obstacle = asking
            .Result.Where(response => response.Member.Incarnation != 0)
            .Select(response =>
                response.Problem
                ?? (
                    response.Bytes.Span is [var spoken, ..] && spoken < level
                        ? $"{response.Member.Label} feeds an observer that speaks version {spoken}. Upgrade the observers."
                        : null
                )
            )
            .FirstOrDefault(problem => problem is not null);
        if (obstacle is not null && obstacle != told)
        {
            log.LogInformation(
                RaftEvents.FeatureLevelHeld,
                "The cluster does not use version {Level} yet: {Reason}",
                level,
                obstacle
            );
        }

        told = obstacle;
        return obstacle is null;
    }
}
