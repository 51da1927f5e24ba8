namespace Loom.Raft.Model;

/// <summary>
/// A member's read lease at one moment. It lets a reader decide, without the network, which entries it must wait for
/// (rule G4).
/// </summary>
/// <remarks>
/// The consensus loop publishes this value after each step, before any message of that step leaves. A reader takes it,
/// and then checks that its clock is before <see cref="Until"/>. If so, no entry after <see cref="Index"/> was
/// committed when the read started. The reader may pause for any time after that check.
/// </remarks>
/// <param name="Term">The term of the leader that granted the lease.</param>
/// <param name="Until">When the lease ends, in nanoseconds of this member's clock.</param>
/// <param name="Index">The entry that must be applied before a read of the whole state may proceed.</param>
/// <param name="Applied">The index up to which this member's state has all entries.</param>
/// <param name="Newest">The entry at <paramref name="Index"/>, or null if it is already applied or not known
/// here.</param>
internal sealed record ReadLease(long Term, long Until, long Index, long Applied, PendingEntry? Newest)
{
    /// <summary>
    /// The maximum number of received but unapplied writes that a read under a lease checks for its keys. The read
    /// waits for all older ones, whatever they write.
    /// </summary>
    public const int MaxPending = 1024;

    /// <summary>
    /// The <see cref="Configuration.ReadLeaseScope"/> for which the lease holds. If it is not empty, entries after
    /// <see cref="Index"/> may be committed, but none that could change a read inside this scope (rule G9).
    /// </summary>
    public string Scope { get; init; } = "";

    /// <summary>
    /// Returns the index of the newest entry that must be applied before a read under this lease, or 0 if it need not
    /// wait.
    /// </summary>
    /// <param name="scope">The part of the state that the read looks at.</param>
    /// <param name="affects">Returns whether a command may change the result of that read.</param>
    public long IndexFor<TScope>(TScope scope, Func<PendingEntry, TScope, bool> affects)
    {
        // Writes that share an entry have the same index. The chain ends only between two entries.
        long newestUnchecked = Index;
        int seen = 0;
        for (PendingEntry? entry = Newest; entry is not null && entry.Index > Applied; entry = entry.Previous)
        {
            if (++seen > MaxPending || (entry.IsCommand && affects(entry, scope)))
            {
                return entry.Index;
            }

            newestUnchecked = entry.Index - 1;
        }

        return newestUnchecked > Applied ? newestUnchecked : 0;
    }
}
