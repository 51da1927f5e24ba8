using Loom.Core.Transactions;

namespace Loom.Core.Records;

/// <summary>
/// Runs a transaction's function with optimistic concurrency: it runs the function, sends what that has built, and
/// retries until no other writer comes between the two (rule X3).
/// </summary>
/// <remarks>
/// <para>This is the one retry loop behind <c>CommitAsync</c>, updates, inserts and every other write that reads first.
/// The type holds only the settings, and <see cref="CommitCall"/> has the state and the rules of one call.</para>
/// <para>An attempt passes through these types: <see cref="TransactionReads"/> records the reads, <see cref="Commit"/>
/// turns them into conditions, and <see cref="CommitRoute"/> sends the transaction, alone or in a group.</para>
/// </remarks>
/// <param name="Store">The store that the function reads.</param>
/// <param name="Send">
/// Sends each transaction in place of the store, so that it can add conditions as a fence does. If it is null, the
/// transaction goes to the store as it is.
/// </param>
internal readonly record struct CommitLoop(
    ILoomStore Store,
    Func<Transaction, CancellationToken, ValueTask<TransactionResult>>? Send
)
{
    public static readonly TimeSpan DefaultTimeout = TimeSpan.FromSeconds(30);

    /// <summary>How long a transaction may wait for other writers of its keys, and retry after conflicts.</summary>
    public TimeSpan Timeout { get; init; } = DefaultTimeout;

    /// <summary>
    /// The fenced store of the lock under which the transaction commits, and whose condition <see cref="Send"/> adds.
    /// It is null if there is no such lock.
    /// </summary>
    public FencedStore? Fence { get; init; }

    /// <summary>
    /// The key that the transaction changes, if the caller knows it. The transaction then waits for other writers of
    /// that key in this process before its function first runs.
    /// </summary>
    public byte[]? Key { get; init; }

    /// <summary>
    /// Whether the caller has just passed a read barrier, so that the replica is up to date. A transaction that writes
    /// nothing then need not send its reads to be checked.
    /// </summary>
    public bool IsFresh { get; init; }

    /// <summary>
    /// Whether the function may call <see cref="LoomTransaction.Rollback"/>. Only <c>CommitAsync</c> allows that. Any other
    /// caller promises a write of its own, such as the completion of a job, and would report it as done.
    /// </summary>
    public bool AllowsRollback { get; init; }

    /// <summary>
    /// Decides whether to retry a failed grant of the lease for a time to live, or a failed write of a map's shape.
    /// It returns the pause before the retry,
    /// or null to give up. Set it with a <see cref="Send"/> that retries too, as a job's does. By default such an error
    /// ends the call.
    /// </summary>
    public Func<LoomException, TimeSpan?>? PauseBeforeRegrant { get; init; }

    /// <summary>
    /// Makes the <see cref="LoomTransaction.Tag"/> before each run of the function. A package keeps there what its calls
    /// on the transaction must tell its <see cref="Send"/>.
    /// </summary>
    public Func<object>? NewTag { get; init; }

    /// <summary>
    /// Runs a transaction's function and commits its writes, and repeats both after each conflict. Returns the revision
    /// of the commit.
    /// </summary>
    /// <param name="function">Builds the transaction: an Action, or a Func that returns a Task or a ValueTask.</param>
    /// <param name="ct">Stops the waiting, not a write that was sent.</param>
    public async ValueTask<Revision> RunAsync(Delegate function, CancellationToken ct)
    {
        ArgumentNullException.ThrowIfNull(function);

        // Inside the function of a transaction, the call would wait for keys that the transaction holds.
        TransactionReads.ThrowIfInside(Store);
        await Store.WaitUntilOpenAsync(ct).ConfigureAwait(false);
        using CommitCall call = new(this, function, ct);
        while (true)
        {
            if (await call.AttemptAsync().ConfigureAwait(false) is { } revision)
            {
                return revision;
            }
        }
    }

    /// <summary>Sends one transaction, through <see cref="Send"/> if that is set.</summary>
    public ValueTask<TransactionResult> SendAsync(Transaction transaction, CancellationToken ct) =>
        Send is null ? new(Store.TransactAsync(transaction, null, ct)) : Send(transaction, ct);
}
