using Loom.Raft.Consensus;
using Loom.Raft.Consensus.ReadLeases;
using Loom.Raft.Model;
using Loom.Raft.Proposals;

namespace Loom.Raft.Replica;

/// <summary>
/// Joins the readers of this member to its read lease. The member wants a lease while it has readers, and for a while
/// after the last. After each step it publishes what they may read (G4).
/// </summary>
internal sealed class LeaseReads(
    ReplicaOptions options,
    RaftCore core,
    ConsensusDriver consensus,
    IReplicaLog log,
    ApplyQueue applyQueue,
    CallGate gate
)
{
    /// <summary>Bytes of the entries that readers look through at most, in batches of the applier: 64 MiB.</summary>
    private const int MaxPendingBatches = 16;

    private readonly Queue<PendingEntry> pending = new();
    private long pendingBytes;

    // Entries up to here were too large to keep. Readers wait for them, whatever they write.
    private long skipped;
    private PendingEntry? newest;
    private volatile ReadLease? published;
    private volatile bool hasReaders;
    private volatile string scopeInForce = core.Configuration.ReadLeaseScope;
    private Configuration configuration = core.Configuration;
    private long wantedUntil = long.MinValue;
    private bool isWanted;

    /// <summary>The lease that was valid at the last step, or null. To look at it does not count as a read.</summary>
    public ReadLease? Published => published;

    /// <summary>
    /// For a reader, on any thread. It must compare its clock with <see cref="ReadLease.Until"/> after the read has begun.
    /// </summary>
    /// <param name="scope">The scope that the read is known to lie in. An empty text stands for a read of the whole state.</param>
    /// <returns>
    /// The lease, or null if there is none for exactly this scope. If the cluster has leases for this scope, the member
    /// asks for one. Any other read leaves it without a lease, so that it slows no write (G9).
    /// </returns>
    public ReadLease? Take(string scope = "")
    {
        if (scope != scopeInForce)
        {
            return null;
        }

        // Only a change is written, so that readers on many cores share the line of the cache.
        if (!hasReaders)
        {
            hasReaders = true;
        }

        // The scope may have changed since the first look.
        return published is { } lease && lease.Scope == scope ? lease : null;
    }

    public void Advance(long now)
    {
        FollowScope();
        long duration = core.Configuration.ReadLeaseDuration.Ticks * 100;
        if (duration == 0 && !isWanted)
        {
            return;
        }

        if (hasReaders)
        {
            hasReaders = false;
            wantedUntil = now + (options.ReadLeaseIdleDurations * duration);
        }

        bool wants = duration > 0 && now < wantedUntil && gate.GivesState && !core.Inputs.LacksState;
        if (wants != isWanted)
        {
            isWanted = wants;
            consensus.Step(now, new ReadLeaseWanted(wants));
        }

        if (isWanted && core.ReadLease is var held && held.Until > now)
        {
            Publish(held);
        }
        else
        {
            Withdraw();
        }
    }

    /// <summary>From now on no read is served by a lease.</summary>
    public void Withdraw()
    {
        published = null;
        ForgetPending();
    }

    /// <summary>The readers of the former scope say nothing about whether a lease for the new one is worth its cost.</summary>
    private void FollowScope()
    {
        if (ReferenceEquals(configuration, core.Configuration))
        {
            return;
        }

        configuration = core.Configuration;
        if (configuration.ReadLeaseScope != scopeInForce)
        {
            hasReaders = false;
            wantedUntil = long.MinValue;
            scopeInForce = configuration.ReadLeaseScope;
        }
    }

    private void Publish(HeldLease held)
    {
        ReadLease? last = published;
        long applied = applyQueue.Applied;
        if (last?.Term != core.Term || !held.IsInLog)
        {
            ForgetPending();
        }

        if (held.IsInLog)
        {
            KeepPending(Math.Max(Math.Max(applied, skipped), held.Index - ReadLease.MaxPending), held.Index);
        }

        if (
            last is null
            || (last.Term, last.Until, last.Index, last.Applied) != (core.Term, held.Until, held.Index, applied)
            || last.Newest != newest
            || last.Scope != scopeInForce
        )
        {
            published = new ReadLease(core.Term, held.Until, held.Index, applied, newest) { Scope = scopeInForce };
        }
    }

    /// <summary>Keeps exactly the entries behind one index, up to another. Inside a term both only grow.</summary>
    private void KeepPending(long behind, long last)
    {
        while (pending.TryPeek(out PendingEntry? oldest) && oldest.Index <= behind)
        {
            pendingBytes -= pending.Dequeue().Payload.Length;
        }

        if (pending.TryPeek(out PendingEntry? first))
        {
            first.Previous = null;
        }
        else
        {
            newest = null;
        }

        while ((newest?.Index ?? behind) is var known && known < last)
        {
            IReadOnlyList<Entry> entries = log.Read(known + 1, last, options.MaxApplyBytes);
            foreach (Entry entry in entries)
            {
                AddPending(entry);
            }

            if (entries.Count == 0 || pendingBytes > MaxPendingBatches * options.MaxApplyBytes)
            {
                ForgetPending();
                skipped = last;
                return;
            }
        }
    }

    /// <summary>Each write of a shared entry stands there by itself. A withdrawn one stands for every key.</summary>
    private void AddPending(in Entry entry)
    {
        if (entry.Kind != EntryKind.Command)
        {
            pending.Enqueue(newest = new PendingEntry(entry.Index, false, default, newest));
            return;
        }

        foreach (ReadOnlyMemory<byte> write in new EntryParts(entry.Body))
        {
            pending.Enqueue(newest = new PendingEntry(entry.Index, true, write, newest));
            pendingBytes += write.Length;
        }
    }

    private void ForgetPending()
    {
        pending.Clear();
        (newest, pendingBytes, skipped) = (null, 0, 0);
    }
}
