using Loom.Raft.Consensus;
using Loom.Raft.Proposals;

namespace Loom.Raft.Replica;

/// <summary>
/// E8, N3: whether this replica should go on leading. A leader whose own flush hangs still sends heartbeats and lets
/// the others commit, but applies nothing. In the end its window is full and no write of the cluster goes through.
/// So the leader hands over in four cases:
/// 1. The others have flushed what it has not flushed for half an election timeout. Where all disks are equally slow,
/// no other leader would be better, and leadership stays.
/// 2. Its flushes have been four times slower than the quorum's for five seconds.
/// 3. Its applier has been stuck for ten seconds.
/// 4. Its state was found to be wrong (S5). Then it hands over at once.
/// </summary>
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
    /// <summary>N3.</summary>
    private const long ApplyLimit = 10_000_000_000;

    private readonly StallDetector flush = new(options.ElectionTimeout / 2);
    private readonly StallDetector apply = new(ApplyLimit);
    private readonly FlushPace pace = new();
    private long askAgainAt;

    /// <summary>When to look again.</summary>
    public long NextTick { get; private set; } = long.MaxValue;

    /// <summary>After every step.</summary>
    public void Check(long now)
    {
        if (!MustHandOver(now))
        {
            return;
        }
        effects.Unfit |= transfers.TryHandOver(now);
    }

    /// <summary>Says so again only after two election timeouts, for a hand-over may fail.</summary>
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

        bool behind = core.Commit > log.DurableIndex;
        if (
            exchange.IsQuarantined
            || pace.IsSlow(now, log.LastIndex, core.Commit, log.DurableIndex)
            || (flush.IsOverdue(now) && behind)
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

        // Overdue and not behind: the next event that moves the commit index looks again by itself.
        NextTick = Math.Min(After(flush.Deadline, now), After(apply.Deadline, now));
        return false;
    }

    private static long After(long deadline, long now) => deadline > now ? deadline : long.MaxValue;
}
