using System.Data.Common;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Storage;

namespace Loom.EntityFrameworkCore.Services;

/// <summary>EF Core's transaction, whose own savepoints would be SQL text. Interceptors are called as for those.</summary>
internal sealed class ContextTransaction(
    IRelationalConnection connection,
    DbTransaction transaction,
    Guid id,
    IDiagnosticsLogger<DbLoggerCategory.Database.Transaction> logger,
    bool isOwned,
    ISqlGenerationHelper helper
) : RelationalTransaction(connection, transaction, id, logger, isOwned, helper)
{
    private DbTransaction Own => this.GetDbTransaction();

    public override void CreateSavepoint(string name)
    {
        DateTimeOffset now = DateTimeOffset.UtcNow;
        if (!Logger.CreatingTransactionSavepoint(Connection, Own, TransactionId, now).IsSuppressed)
        {
            Own.Save(name);
        }

        Logger.CreatedTransactionSavepoint(Connection, Own, TransactionId, now);
    }

    public override async Task CreateSavepointAsync(string name, CancellationToken cancellationToken = default)
    {
        DateTimeOffset now = DateTimeOffset.UtcNow;
        if (
            !(
                await Logger
                    .CreatingTransactionSavepointAsync(Connection, Own, TransactionId, now, cancellationToken)
                    .ConfigureAwait(false)
            ).IsSuppressed
        )
        {
            await Own.SaveAsync(name, cancellationToken).ConfigureAwait(false);
        }

        await Logger
            .CreatedTransactionSavepointAsync(Connection, Own, TransactionId, now, cancellationToken)
            .ConfigureAwait(false);
    }

    public override void RollbackToSavepoint(string name)
    {
        DateTimeOffset now = DateTimeOffset.UtcNow;
        if (!Logger.RollingBackToTransactionSavepoint(Connection, Own, TransactionId, now).IsSuppressed)
        {
            Own.Rollback(name);
        }

        Logger.RolledBackToTransactionSavepoint(Connection, Own, TransactionId, now);
    }

    public override async Task RollbackToSavepointAsync(string name, CancellationToken cancellationToken = default)
    {
        DateTimeOffset now = DateTimeOffset.UtcNow;
        if (
            !(
                await Logger
                    .RollingBackToTransactionSavepointAsync(Connection, Own, TransactionId, now, cancellationToken)
                    .ConfigureAwait(false)
            ).IsSuppressed
        )
        {
            await Own.RollbackAsync(name, cancellationToken).ConfigureAwait(false);
        }

        await Logger
            .RolledBackToTransactionSavepointAsync(Connection, Own, TransactionId, now, cancellationToken)
            .ConfigureAwait(false);
    }

    public override void ReleaseSavepoint(string name)
    {
        DateTimeOffset now = DateTimeOffset.UtcNow;
        if (!Logger.ReleasingTransactionSavepoint(Connection, Own, TransactionId, now).IsSuppressed)
        {
            Own.Release(name);
        }

        Logger.ReleasedTransactionSavepoint(Connection, Own, TransactionId, now);
    }

    public override async Task ReleaseSavepointAsync(string name, CancellationToken cancellationToken = default)
    {
        DateTimeOffset now = DateTimeOffset.UtcNow;
        if (
            !(
                await Logger
                    .ReleasingTransactionSavepointAsync(Connection, Own, TransactionId, now, cancellationToken)
                    .ConfigureAwait(false)
            ).IsSuppressed
        )
        {
            await Own.ReleaseAsync(name, cancellationToken).ConfigureAwait(false);
        }

        await Logger
            .ReleasedTransactionSavepointAsync(Connection, Own, TransactionId, now, cancellationToken)
            .ConfigureAwait(false);
    }

    internal sealed class Factory(ISqlGenerationHelper helper) : IRelationalTransactionFactory
    {
        public RelationalTransaction Create(
            IRelationalConnection connection,
            DbTransaction transaction,
            Guid transactionId,
            IDiagnosticsLogger<DbLoggerCategory.Database.Transaction> logger,
            bool transactionOwned
        ) => new ContextTransaction(connection, transaction, transactionId, logger, transactionOwned, helper);
    }
}
