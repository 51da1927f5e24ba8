using Loom.Raft.Consensus;
using Loom.Raft.Proposals;

namespace Loom.Raft.Replica;

/// <summary>
/// Makes way for another leader when this one's own disk, links, applier or state is in trouble (rules E8 and N3).
/// </summary>
/// <remarks>
/// <para>Such a leader still sends heartbeats, so no election replaces it, while it slows or stops every write of the
/// cluster. So it gives up leadership in three cases:</para>
/// <list type="number">
/// <item>Its writes take much longer than they would under another leader (<see cref="CommitPace"/>).</item>
/// <item>Its applier has been stuck for ten seconds, or has had no state to apply the log to.</item>
/// <item>Its state was found to be wrong (rule S5).</item>
/// </list>
/// <para>It transfers leadership, unless its links are the trouble. A transfer must first send the whole log over those
/// links, so the leader then steps down, and the others elect its successor.</para>
/// </remarks>
internal sealed class LeaderHealth(
    ReplicaOptions options,
    RaftCore core,
    ConsensusDriver consensus,
    IReplicaLog log,
    ApplyQueue applyQueue,
    StateExchange exchange,
    Transfers transfers,
    ReplicaEffects effects
)
{
    /// <summary>
    /// How long the applier may make no progress before the leader transfers leadership, in ns (rule N3).
    /// </summary>
    private const long MaxApplyStall = 10_000_000_000;

    private readonly StallDetector apply = new(MaxApplyStall);
    private readonly CommitPace pace = new(core, log, options.ElectionTimeout);
    private long askAgainAt;

    /// <summary>The time at which <see cref="Check"/> must be called at the latest, in ns.</summary>
    public long NextTick { get; private set; } = long.MaxValue;

    /// <summary>Gives up leadership if this leader is unfit. Call it after every step.</summary>
    public void Check(long now)
    {
        Bottleneck bottleneck = pace.Measure(now);
        if (bottleneck == Bottleneck.Link)
        {
            Resign(now);
        }

        if (!MustHandOver(now, isDiskSlow: bottleneck == Bottleneck.Disk))
        {
            return;
        }
        effects.Unfit |= transfers.TryHandOver(now);
    }

    private void Resign(long now)
    {
        consensus.Step(now, ResignForLinks.Instance);
        effects.HasResigned = core.Role != RaftRole.Leader;
    }

    /// <summary>
    /// Returns whether to start a transfer of leadership now, because this leader's disk, applier or state is in
    /// trouble. A transfer may fail, so it returns true again after two election timeouts.
    /// </summary>
    private bool MustHandOver(long now, bool isDiskSlow)
    {
        // A log that starts after the state waits for a snapshot, which may take long to load, or never fit (rule S13).
        apply.Tick(now, Math.Max(applyQueue.HandedOver, log.BaseIndex), applyQueue.Applied);
        NextTick = long.MaxValue;
        if (core.Role != RaftRole.Leader)
        {
            return false;
        }

        if (exchange.IsQuarantined || isDiskSlow || apply.IsOverdue(now))
        {
            bool ask = now >= askAgainAt && !core.Transferring;
            if (ask)
            {
                askAgainAt = now + (2 * options.ElectionTimeout);
            }

            NextTick = Math.Max(askAgainAt, now + (options.ElectionTimeout / 2));
            return ask;
        }

        // An overdue flush needs no timer while the others are not far ahead, because each heartbeat brings a step.
        NextTick = Math.Min(After(pace.Deadline, now), After(apply.Deadline, now));
        return false;
    }

    private static long After(long deadline, long now) => deadline > now ? deadline : long.MaxValue;
}
