namespace Loom.Raft.Model;

/// <summary>
/// A member's read lease at one moment (G4). The loop publishes it before any message of that step leaves. So a reader
/// that takes it, and then finds its clock before <see cref="Until"/>, knows that no entry behind <see cref="Index"/> was
/// committed when the read began. The reader may pause for any time afterwards.
/// </summary>
/// <param name="Term">The term of the leader that granted it.</param>
/// <param name="Until">The time of this member's clock at which it ends, ns.</param>
/// <param name="Index">A read of everything waits until this entry is applied.</param>
/// <param name="Applied">This member's state has all entries up to here.</param>
/// <param name="Newest">The entry at <paramref name="Index"/>; null: it is applied, or not known here.</param>
internal sealed record ReadLease(long Term, long Until, long Index, long Applied, PendingEntry? Newest)
{
    /// <summary>Writes that a reader looks through at most. It waits for older ones, whatever they write.</summary>
    public const int MaxPending = 1024;

    /// <summary>
    /// The <see cref="Configuration.ReadLeaseScope"/> for which it holds. If that is not empty, entries behind
    /// <see cref="Index"/> may be committed, but none that may change a read inside this scope (G9).
    /// </summary>
    public string Scope { get; init; } = "";

    /// <summary>The newest entry that a read must wait for; 0: it waits for none.</summary>
    /// <param name="scope">What the read looks at.</param>
    /// <param name="affects">Whether a command may change the result of that read.</param>
    public long IndexFor<TScope>(TScope scope, Func<PendingEntry, TScope, bool> affects)
    {
        // Writes that share an entry have the same index. The chain ends only between two entries.
        (long unknown, int seen) = (Index, 0);
        for (PendingEntry? entry = Newest; entry is not null && entry.Index > Applied; entry = entry.Previous)
        {
            if (++seen > MaxPending || (entry.IsCommand && affects(entry, scope)))
            {
                return entry.Index;
            }

            unknown = entry.Index - 1;
        }

        return unknown > Applied ? unknown : 0;
    }
}
