namespace Loom.Core.Transactions;

// Finds the transaction that the calling code runs in, for calls that go to the store and not through the transaction object.
internal sealed partial class TransactionReads
{
    // It holds the run that the calling code belongs to, or Outside for Loom's own work beside any transaction.
    private static readonly AsyncLocal<object?> Running = new();
    private static readonly object Outside = new();

    /// <summary>
    /// The reads of the transaction whose function the calling code runs in, or null outside of such a function. It is
    /// also null in a task that outlives the function.
    /// </summary>
    public static TransactionReads? Current =>
        Running.Value is TransactionReads { hasEnded: false } reads ? reads : null;

    /// <summary>The same as <see cref="Current"/>, but also in a task that outlives the function.</summary>
    public static TransactionReads? Inherited => Running.Value as TransactionReads;

    /// <summary>
    /// Whether the calling code comes from a run that has read a write which is not committed, and may never be. That
    /// includes a task that outlives the function.
    /// </summary>
    public static bool MayKnowUncommitted => Running.Value is TransactionReads { hasReadUncommitted: true };

    /// <summary>Whether the application calls from inside a <c>TransactionScope</c>, which cannot undo Loom's writes.</summary>
    public static bool IsInScope
    {
        get
        {
            try
            {
                return Running.Value != Outside && System.Transactions.Transaction.Current is not null;
            }
            catch (InvalidOperationException)
            {
                // The scope is completed, but commits only when it is disposed of.
                return true;
            }
        }
    }

    /// <summary>
    /// Makes <paramref name="reads"/> serve the calling code's reads of the store (<see cref="Current"/>), until the
    /// calling async method returns. Pass null to read and write outside of any transaction and <c>TransactionScope</c>.
    /// </summary>
    public static void Enter(TransactionReads? reads) => Running.Value = reads ?? Outside;

    /// <summary>
    /// Throws if a direct write of the caller would bypass its transaction, which may be a function on this store or a
    /// <c>TransactionScope</c>.
    /// </summary>
    public static void ThrowIfInside(ILoomStore written)
    {
        ThrowIfInFunction(written);
        if (IsInScope)
        {
            throw TransactionErrors.InTransactionScope();
        }
    }

    /// <summary>
    /// Throws if the caller is the function of a transaction on this store, which must write through its transaction.
    /// </summary>
    public static void ThrowIfInFunction(ILoomStore written)
    {
        if (Current is { } reads && reads.IsOn(written))
        {
            throw reads.Refuse(TransactionErrors.WritesDirectly());
        }
    }

    /// <summary>Reads a local store synchronously, and not as a part of the caller's transaction.</summary>
    public static RangeResult RangeOutside(ILoomLocalStore source, RangeQuery query)
    {
        object? caller = Running.Value;
        Running.Value = null;
        try
        {
            return source.Range(query);
        }
        finally
        {
            Running.Value = caller;
        }
    }

    /// <summary>Calls <see cref="WatchAsync"/> if the caller is a transaction's function.</summary>
    public static ValueTask<T> WatchCurrentAsync<T>(ValueTask<T> read) =>
        Current is { } run ? run.WatchAsync(read) : read;
}
