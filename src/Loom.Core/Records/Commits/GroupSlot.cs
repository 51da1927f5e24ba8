using System.Runtime.ExceptionServices;
using Loom.Core.Transactions;

namespace Loom.Core.Records;

/// <summary>
/// The position of one call in a <see cref="CommitGroup"/>. The call runs its function, submits the transaction here,
/// and gets the outcome. So the function runs in its own caller's context, and its errors need no forwarding.
/// </summary>
internal sealed class GroupSlot(QueuedCall call, EarlierWrites earlier)
{
    private readonly TaskCompletionSource<Filling?> filled = new();
    private readonly TaskCompletionSource<Ending> ended = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public QueuedCall Call => call;

    /// <summary>The uncommitted writes of the transactions that come before this one in its commit group.</summary>
    public EarlierWrites Earlier => earlier;

    /// <summary>
    /// Completes with the transaction that the caller submits to its commit group, or with null if the group goes on
    /// without it.
    /// </summary>
    public Task<Filling?> Filled => filled.Task;

    /// <summary>
    /// The error of a read in this transaction to which no server has responded, or null. The next transaction of the
    /// commit group would wait as long, and fail too.
    /// </summary>
    public LoomException? Outage { get; set; }

    /// <summary>Submits a built transaction to its commit group, which sends it together with the others.</summary>
    /// <returns>False if the function took so long that the group has gone on without it.</returns>
    public bool TryFill(Transaction transaction, long revisionRead)
    {
        // A call that is cancelled returns before its group is sent. Its caller may then reuse the bytes that it has
        // put.
        Transaction own = call.Token.CanBeCanceled ? WithCopiedBytes(transaction) : transaction;
        return filled.TrySetResult(new Filling(own, revisionRead, ExecutionContext.Capture()));
    }

    /// <summary>
    /// Lets the commit group go on without this caller's transaction, unless the caller has already submitted it.
    /// </summary>
    public void Skip() => filled.TrySetResult(null);

    /// <summary>Waits until the commit group has sent the submitted transaction, and returns its outcome.</summary>
    /// <returns>The result, or null if the transaction was not applied. The call is then in the queue again.</returns>
    public async ValueTask<TransactionResult?> AwaitOutcomeAsync()
    {
        // If a call always commits alone, its token goes to its own send function, which decides when the call ends.
        CancellationToken token = call.Sender is null ? default : call.Token;
        await ((Task)ended.Task).WaitAsync(token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!ended.Task.IsCompleted)
        {
            throw TypedErrors.Cancelled(call.Subject, token);
        }

        Ending ending = await ended.Task.ConfigureAwait(false);
        if (ending.Error is not null)
        {
            ExceptionDispatchInfo.Throw(ending.Error);
        }

        return ending.Result;
    }

    /// <summary>
    /// Tells the caller the outcome of the transaction that it has submitted to a commit group: a result, an error, or
    /// neither if the transaction must run again.
    /// </summary>
    public void End(TransactionResult? result, Exception? error = null) => ended.SetResult(new Ending(result, error));

    private static Transaction WithCopiedBytes(Transaction transaction) =>
        transaction with
        {
            Success = [.. transaction.Success.Select(WithCopiedBytes)],
        };

    private static Operation WithCopiedBytes(Operation write) =>
        write switch
        {
            PutOperation put => put with { Key = put.Key.ToArray(), Value = put.Value.ToArray() },
            DeleteOperation { Range: var range } delete => delete with
            {
                Range = new(range.Start.ToArray(), range.End.ToArray()),
            },
            NestedOperation nested => new NestedOperation(WithCopiedBytes(nested.Transaction)),
            _ => write,
        };

    /// <summary>A built transaction, as its caller submits it to a <see cref="CommitGroup"/>.</summary>
    /// <param name="Transaction">What the function has built.</param>
    /// <param name="RevisionRead">The revision of its reads, or 0 if it has read nothing from the store.</param>
    /// <param name="Context">The caller's trace and other ambient values.</param>
    public sealed record Filling(Transaction Transaction, long RevisionRead, ExecutionContext? Context);

    // An error is a result here, and does not fault the task, because a cancelled caller would never observe that
    // exception.
    private readonly record struct Ending(TransactionResult? Result, Exception? Error);
}
