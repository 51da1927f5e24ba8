using Loom.Raft.Consensus;
using Loom.Raft.Consensus.ReadLeases;
using Loom.Raft.Model;
using Loom.Raft.Proposals;

namespace Loom.Raft.Replica;

/// <summary>
/// Lets readers on any thread use this member's read lease, with which a linearizable read needs no network.
/// </summary>
/// <remarks>
/// The member asks for a lease only while it has readers, and for a while after the last one, because writes must wait
/// for each holder. After each step it publishes an immutable value. That says until when the lease lasts, and which
/// received entries a read may have to wait for (rule G4).
/// </remarks>
internal sealed class LeaseReads(
    ReplicaOptions options,
    RaftCore core,
    ConsensusDriver consensus,
    IReplicaLog log,
    ApplyQueue applyQueue,
    CallAdmission gate
)
{
    /// <summary>
    /// The max bytes of unapplied writes that readers look through, as a multiple of the applier's batch size. By
    /// default that makes 64 MiB.
    /// </summary>
    private const int MaxPendingBatches = 16;

    /// <summary>
    /// The writes that this member has received and not applied, oldest first. A read waits only for those that may
    /// change its keys (rule G7).
    /// </summary>
    private readonly Queue<PendingEntry> pending = new();

    private long pendingBytes;

    /// <summary>
    /// The index up to which unapplied entries were too large to keep for readers to look through. Reads under the
    /// lease wait for all those entries, whatever they write.
    /// </summary>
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
    /// Returns this member's read lease for a linearizable read, on any thread. The reader must compare its clock with
    /// <see cref="ReadLease.Until"/> after the read has started.
    /// </summary>
    /// <param name="scope">The scope that the read is known to lie in. An empty text stands for a read of the whole
    /// state.</param>
    /// <returns>The lease, or null if there is none for exactly this scope. If the cluster has leases for this scope,
    /// the call also makes the member ask for one. Any other read does not, so that it slows no write (rule
    /// G9).</returns>
    public ReadLease? Take(string scope = "")
    {
        if (scope != scopeInForce)
        {
            return null;
        }

        // Write the flag only if it changes, so that readers on many cores do not fight over its cache line.
        if (!hasReaders)
        {
            hasReaders = true;
        }

        // The scope may have changed since the first look.
        return published is { } lease && lease.Scope == scope ? lease : null;
    }

    /// <summary>
    /// Tells the core whether a read lease is wanted, and makes the current one available to readers or takes it back.
    /// Call it at the end of each step.
    /// </summary>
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

    /// <summary>Takes the published lease back, so that no further read is served by it.</summary>
    public void Withdraw()
    {
        published = null;
        ForgetPending();
    }

    /// <summary>
    /// Adopts the scope of read leases (the part of the state that they cover) from a new configuration, and forgets
    /// the readers of the former scope. They say nothing about whether a lease for the new scope is worth its cost.
    /// </summary>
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

    /// <summary>
    /// Updates the list of unapplied writes that readers look through, so that it holds those of the entries after
    /// <paramref name="behind"/>, up to <paramref name="last"/>. Within a term, both indexes only grow.
    /// </summary>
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

    /// <summary>
    /// Adds an entry to the unapplied writes that readers look through, with one item for each write of a shared entry.
    /// A write that its caller has withdrawn counts as a write to every key.
    /// </summary>
    private void AddPending(in Entry entry)
    {
        if (entry.Kind != EntryKind.Command)
        {
            newest = new PendingEntry(entry.Index, false, default, newest);
            pending.Enqueue(newest);
            return;
        }

        foreach (ReadOnlyMemory<byte> write in new EntryParts(entry.Body))
        {
            newest = new PendingEntry(entry.Index, true, write, newest);
            pending.Enqueue(newest);
            pendingBytes += write.Length;
        }
    }

    private void ForgetPending()
    {
        pending.Clear();
        newest = null;
        pendingBytes = 0;
        skipped = 0;
    }
}
