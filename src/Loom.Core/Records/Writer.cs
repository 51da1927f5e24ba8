using Loom.Core.Transactions;

namespace Loom.Core.Records;

/// <summary>Sends typed writes to the store, or through a fence on it.</summary>
/// <param name="Keys">The store or the fence that takes the writes.</param>
internal readonly record struct Writer(ILoomKeys Keys)
{
    /// <summary>The store without a fence. It serves reads and grants leases, which need no fence.</summary>
    public ILoomStore Store => Keys.Unfenced;

    /// <summary>How long a write that reads first may wait for other callers of its key, and retry.</summary>
    public TimeSpan Timeout { get; init; } = CommitLoop.DefaultTimeout;

    public FencedStore? Fence => Keys as FencedStore;

    /// <summary>The settings of the retry loop for a write that reads first, with the fence if there is one.</summary>
    public CommitLoop Loop =>
        new(Store, Keys is FencedStore fence ? (built, ct) => new(fence.TransactAsync(built, null, ct)) : null)
        {
            Timeout = Timeout,
            Fence = Fence,
        };

    public static Writer Of(ILoomKeys store) => new(store ?? throw new ArgumentNullException(nameof(store)));

    /// <summary>
    /// Throws if the caller is a transaction's function, which must write through its transaction. The store checks
    /// that too. But a write that first waits for a lease or for other writers may reach the store only after the
    /// function has returned.
    /// </summary>
    public void ThrowIfInTransaction() => TransactionReads.ThrowIfInside(Store);
}
