namespace Loom.Store.Records;

/// <summary>
/// The one loop that reads, decides and writes. It runs a function and sends what that has built, until no other writer
/// comes between the two (X3). This type holds the settings, and <see cref="CommitCall"/> the state of one call.
/// </summary>
/// <param name="Store">What the function reads.</param>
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

    /// <summary>How long the call may wait for its turn and try again.</summary>
    public TimeSpan Timeout { get; init; } = DefaultTimeout;

    /// <summary>The fence that <see cref="Send"/> adds, if it is that of a lock.</summary>
    public FencedStore? Fence { get; init; }

    /// <summary>The key that the function changes, if the caller knows it. The call then queues before its first run.</summary>
    public byte[]? Key { get; init; }

    /// <summary>The caller has passed a read barrier that is new enough. A run that writes nothing then needs no check.</summary>
    public bool IsFresh { get; init; }

    /// <summary>
    /// For a <see cref="Send"/> that retries, as a job's does: says after which errors the grant of a lease for a time to
    /// live is retried too, and after which pause. By default such an error ends the call.
    /// </summary>
    public Func<LoomException, TimeSpan?>? PauseBeforeRegrant { get; init; }

    /// <summary>Returns the revision of the commit.</summary>
    /// <param name="function">Builds the transaction: an Action, or a Func that returns a Task or a ValueTask.</param>
    /// <param name="ct">Stops the waiting, not a write that was sent.</param>
    public async ValueTask<Revision> RunAsync(Delegate function, CancellationToken ct)
    {
        ArgumentNullException.ThrowIfNull(function);

        // Inside the function of a transaction, the call would wait for keys that the transaction holds.
        TransactionReads.ThrowIfInside(Store);
        using CommitCall call = new(this, function, ct);
        while (true)
        {
            if (await call.AttemptAsync().ConfigureAwait(false) is { } revision)
            {
                return revision;
            }
        }
    }

    public ValueTask<TransactionResult> SendAsync(Transaction transaction, CancellationToken ct) =>
        Send is null ? new(Store.TransactAsync(transaction, null, ct)) : Send(transaction, ct);
}
