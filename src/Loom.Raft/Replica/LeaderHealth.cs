using Loom.Raft.Consensus;
using Loom.Raft.Proposals;

namespace Loom.Raft.Replica;

/// <summary>
/// Transfers leadership to another voter when this leader's own disk, applier or state is in trouble (rules E8 and N3).
/// </summary>
/// <remarks>
/// <para>A leader whose flush hangs still sends heartbeats, so no election replaces it. The others can still commit,
/// but it applies nothing, and in the end it refuses every write of the cluster. So the leader transfers leadership in
/// four cases:</para>
/// <list type="number">
/// <item>Its flush has hung for half an election timeout, and an entry has waited for it four times as long as the
/// others took to commit it. If all disks are about equally slow, no other leader would be better, and leadership
/// stays.</item>
/// <item>Its flushes have been four times slower than the quorum's for five seconds.</item>
/// <item>Its applier has been stuck for ten seconds.</item>
/// <item>Its state was found to be wrong (rule S5). Then it transfers at once.</item>
/// </list>
/// </remarks>
internal sealed class LeaderHealth(
    ReplicaOptions options,
    RaftCore core,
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

    private readonly StallDetector flush = new(options.ElectionTimeout / 2);
    private readonly StallDetector apply = new(MaxApplyStall);
    private readonly FlushPace pace = new();
    private long askAgainAt;

    /// <summary>The time at which <see cref="Check"/> must be called at the latest, in ns.</summary>
    public long NextTick { get; private set; } = long.MaxValue;

    /// <summary>Starts a transfer of leadership if this leader is unfit. Call it after every step.</summary>
    public void Check(long now)
    {
        if (!MustHandOver(now))
        {
            return;
        }
        effects.Unfit |= transfers.TryHandOver(now);
    }

    /// <summary>
    /// Returns whether to start a transfer of leadership now, because this leader's disk, applier or state is in
    /// trouble. A transfer may fail, so it returns true again after two election timeouts.
    /// </summary>
    private bool MustHandOver(long now)
    {
        flush.Tick(now, log.WriteSequence, log.DurableSequence);
        apply.Tick(now, applyQueue.HandedOver, applyQueue.Applied);
        NextTick = long.MaxValue;
        if (core.Role != RaftRole.Leader)
        {
            pace.Clear();
            return false;
        }

        if (
            exchange.IsQuarantined
            || pace.IsSlow(now, log.LastIndex, core.Commit, log.DurableIndex)
            || (flush.IsOverdue(now) && pace.IsFarBehind(now))
            || apply.IsOverdue(now)
        )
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
        NextTick = Math.Min(After(flush.Deadline, now), After(apply.Deadline, now));
        return false;
    }

    private static long After(long deadline, long now) => deadline > now ? deadline : long.MaxValue;
}
