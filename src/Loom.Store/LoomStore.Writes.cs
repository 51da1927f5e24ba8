using System.Runtime.CompilerServices;
using Loom.Core.Model;
using Loom.Core.Transactions;
using Loom.Raft;
using Loom.Store.Commands;
using Loom.Store.Model;
using Loom.Store.Reads;

namespace Loom;

// Each write becomes a command for the log, and the state machine's result becomes its response. If only a retry has
// confirmed the write, that result is gone, and the response is built from the outcome that the session has kept.
public sealed partial class LoomStore
{
    /// <inheritdoc/>
    public Task<Revision> PutAsync(
        ReadOnlyMemory<byte> key,
        ReadOnlyMemory<byte> value,
        LeaseId lease = default,
        CancellationToken cancellationToken = default
    ) =>
        // A pooled method behind a plain task allocates a third of what an ordinary async method does.
        PutPooledAsync(new PutOperation(key, value) { Lease = lease }, cancellationToken).AsTask();

    /// <inheritdoc/>
    public async Task<PutResult> PutAsync(PutOperation put, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(put);
        TransactionReads.ThrowIfInside(this);
        ProposalResult response = await Access
            .ProposeAsync(new PutCommand(put), cancellationToken)
            .ConfigureAwait(false);
        return response.Result as PutResult
            ?? new PutResult { Revision = new Revision(response.Outcome.Revision), WasConfirmedByRetry = true };
    }

    /// <inheritdoc/>
    public async Task<DeleteResult> DeleteAsync(DeleteOperation delete, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(delete);
        TransactionReads.ThrowIfInside(this);
        ProposalResult response = await Access
            .ProposeAsync(new DeleteCommand(delete), cancellationToken)
            .ConfigureAwait(false);
        return response.Result as DeleteResult
            ?? new DeleteResult
            {
                Revision = new Revision(response.Outcome.Revision),
                DeletedCount = response.Outcome.Extra,
                WasConfirmedByRetry = true,
            };
    }

    /// <inheritdoc/>
    public Task<DeleteResult> DeleteAsync(KeyRange range, CancellationToken cancellationToken = default) =>
        DeleteAsync(new DeleteOperation(range), cancellationToken);

    /// <inheritdoc/>
    public async Task<TransactionResult> TransactAsync(
        Transaction transaction,
        ReadConsistency? readOnlyConsistency = null,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(transaction);
        if (transaction.IsReadOnly)
        {
            ThrowIf(OperationChecks.CheckForm(transaction));
            if (TransactionReads.Current is { } running)
            {
                return await running.TransactAsync(this, transaction).ConfigureAwait(false);
            }

            await Access.WaitUntilOpenAsync(cancellationToken).ConfigureAwait(false);
            ReadConsistency consistency = readOnlyConsistency ?? ReadConsistency.Linearizable;
            ReadScope scope = consistency.IsLinearizable
                ? ReadScope.Of(transaction, Replica.Machine.Revision)
                : default;
            await Access.WaitAsync(consistency, scope, cancellationToken).ConfigureAwait(false);
            return await ColdReads
                .RunAsync(
                    (Store: this, Reads: transaction, Token: cancellationToken),
                    static all => all.Store.Read(all.Reads, all.Token),
                    cancellationToken
                )
                .ConfigureAwait(false);
        }

        TransactionReads.ThrowIfInside(this);
        ProposalResult response = await Access
            .ProposeAsync(new TransactionCommand(transaction), cancellationToken)
            .ConfigureAwait(false);
        return response.Result as TransactionResult
            ?? new TransactionResult
            {
                Revision = new Revision(response.Outcome.Revision),
                Succeeded = response.Outcome.Branch == 1,
                Counter = transaction.IsGroup ? 0 : response.Outcome.Extra,
                AppliedCount = transaction.IsGroup ? (int)response.Outcome.Extra : 0,
                WasConfirmedByRetry = true,
            };
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<Revision> PutPooledAsync(PutOperation put, CancellationToken cancellationToken)
    {
        TransactionReads.ThrowIfInside(this);
        ProposalResult response = await Access
            .ProposeAsync(new PutCommand(put), cancellationToken)
            .ConfigureAwait(false);
        return new Revision(response.Outcome.Revision);
    }

    private TransactionResult Read(Transaction transaction, CancellationToken cancellationToken) =>
        Read(
            transaction,
            static (access, auth, transaction) => access.RequireRead(auth, transaction),
            static (reads, transaction, token) =>
            {
                LoomErrorCode refusal = reads.Transact(transaction, out TransactionResult? result, token);
                return refusal == 0 ? result! : throw Refusals.ToException(refusal);
            },
            static result => result.Revision,
            cancellationToken
        );
}
