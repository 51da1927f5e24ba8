using System.Data;
using System.Data.Common;
using Loom.EntityFrameworkCore.Model;
using Loom.EntityFrameworkCore.Transactions;

namespace Loom.EntityFrameworkCore.Ado;

/// <summary>An <see cref="OpenTransaction"/> as ADO.NET has it.</summary>
internal sealed class LoomDbTransaction(LoomConnection connection, OpenTransaction open, IsolationLevel level)
    : DbTransaction
{
    private bool isCommitted;

    public override IsolationLevel IsolationLevel => level;

    public override bool SupportsSavepoints => true;

    /// <summary>Whether it has been neither committed nor rolled back. A commit that fails ends it too.</summary>
    public bool IsOpen => connection.Session.Transaction == open;

    protected override DbConnection? DbConnection => IsOpen ? connection : null;

    private OpenTransaction Open => IsOpen ? open : throw Ended();

    public static InvalidOperationException Ended() =>
        new(
            "The transaction has ended. Nothing was applied by this call. Dispose of the transaction, and begin another."
        );

    public override void Commit() => CommitAsync().Block();

    public override async Task CommitAsync(CancellationToken cancellationToken = default)
    {
        cancellationToken.ThrowIfCancellationRequested();
        _ = Open;
        await DbErrors
            .TranslateAsync(() =>
                connection.Session.CommitAsync(connection.LimitsOf(connection.CommitTimeout, cancellationToken))
            )
            .ConfigureAwait(false);
        isCommitted = true;
    }

    public override void Rollback() => RollbackAsync().Block();

    /// <summary>Code often rolls back in the handler of a failed commit. That must not hide the commit's error.</summary>
    public override Task RollbackAsync(CancellationToken cancellationToken = default) =>
        isCommitted ? throw Ended()
        : IsOpen ? connection.Session.RollBackAsync()
        : Task.CompletedTask;

    public override void Save(string savepointName) => Open.Save(savepointName);

    public override void Rollback(string savepointName) => RollbackAsync(savepointName).Block();

    public override Task RollbackAsync(string savepointName, CancellationToken cancellationToken = default) =>
        Open.RollBackAsync(savepointName);

    public override void Release(string savepointName) => Open.Release(savepointName);

    public override async ValueTask DisposeAsync()
    {
        if (IsOpen)
        {
            await RollbackAsync().ConfigureAwait(false);
        }

        await base.DisposeAsync().ConfigureAwait(false);
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing && IsOpen)
        {
            Rollback();
        }

        base.Dispose(disposing);
    }
}
