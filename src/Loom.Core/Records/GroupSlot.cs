using System.Runtime.ExceptionServices;
using Loom.Store.Transactions;

namespace Loom.Store.Records;

/// <summary>
/// The position of one call in a <see cref="CommitGroup"/>. The call runs its function, hands the transaction in here, and
/// gets the outcome. So the function runs in its own caller's context, and its errors need no forwarding.
/// </summary>
internal sealed class GroupSlot(QueuedCall call, EarlierWrites earlier)
{
    private readonly TaskCompletionSource<Filling?> filled = new();
    private readonly TaskCompletionSource<Ending> ended = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public QueuedCall Call => call;

    /// <summary>What the calls before this one have written.</summary>
    public EarlierWrites Earlier => earlier;

    /// <summary>Ends with the call's transaction, or with null if the group goes on without it.</summary>
    public Task<Filling?> Filled => filled.Task;

    /// <summary>Why the call could not read, if no server has responded. The next one would wait as long, and fail too.</summary>
    public LoomException? Outage { get; set; }

    /// <summary>Hands the transaction in. Returns false if the function took so long that the group has gone on without it.</summary>
    public bool TryFill(Transaction transaction, long revisionRead)
    {
        // A call that is cancelled returns before its group is sent. Its caller may then reuse the bytes that it has put.
        Transaction own = call.Token.CanBeCanceled ? WithCopiedBytes(transaction) : transaction;
        return filled.TrySetResult(new Filling(own, revisionRead, ExecutionContext.Capture()));
    }

    /// <summary>Lets the group go on without this call, unless it has handed its transaction in.</summary>
    public void Skip() => filled.TrySetResult(null);

    /// <summary>Returns the result, or null if the transaction was not applied. The call then waits in the queue again.</summary>
    public async ValueTask<TransactionResult?> AwaitOutcomeAsync()
    {
        // A call that always goes alone has its token passed to its own way of sending, which decides when it ends.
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

    /// <param name="Transaction">What the function has built.</param>
    /// <param name="RevisionRead">The revision of its reads, or 0 if it has read nothing from the store.</param>
    /// <param name="Context">The caller's trace and other ambient values.</param>
    public sealed record Filling(Transaction Transaction, long RevisionRead, ExecutionContext? Context);

    // An error is no fault of the task, because a caller that was cancelled would never observe it.
    private readonly record struct Ending(TransactionResult? Result, Exception? Error);
}
