using System.Data.Common;
using Loom.Core.Transactions;
using Loom.EntityFrameworkCore.Ado;
using Loom.EntityFrameworkCore.Model;
using Loom.EntityFrameworkCore.Schema;
using Loom.EntityFrameworkCore.Transactions;
using Microsoft.EntityFrameworkCore.Storage;

namespace Loom.EntityFrameworkCore.Services;

/// <summary>The connection of one context. EF Core opens it for each call, and the first call defines the model's tables.</summary>
internal sealed class ContextConnection(RelationalConnectionDependencies dependencies)
    : RelationalConnection(dependencies)
{
    private readonly LoomOptionsExtension options = dependencies.ContextOptions.FindExtension<LoomOptionsExtension>()!;

    private ContextReads? reads;

    public ContextReads Reads => reads ??= new(options.Freshness);

    public LoomConnection Loom =>
        DbConnection as LoomConnection
        ?? throw new InvalidOperationException(
            "The context has a connection of another database, or a wrapper. Give it only one that GetDbConnection() of another context of Loom has returned."
        );

    public DatabaseSchema Schema => DatabaseSchema.Of(Loom.Session.Database);

    /// <summary>This makes EF Core call <see cref="ConnectionEnlistTransaction"/>, whose error says what to do.</summary>
    protected override bool SupportsAmbientTransactions => true;

    private Func<CancellationToken, Task> Redefine => field ??= ct => DefineAsync(DefineMode.Create, ct);

    private Func<Revision, CancellationToken, Task?> Fill =>
        field ??= (revision, ct) =>
            Schema.HasRowsToFill(Context.Model, revision) ? DefineAsync(DefineMode.IfUnknown, ct) : null;

    public override bool Open(bool errorsExpected = false)
    {
        if (Prepare())
        {
            DefineAsync(DefineMode.IfUnknown, default).Block();
        }

        return base.Open(errorsExpected);
    }

    public override async Task<bool> OpenAsync(CancellationToken cancellationToken, bool errorsExpected = false)
    {
        if (Prepare())
        {
            await DefineAsync(DefineMode.IfUnknown, cancellationToken).ConfigureAwait(false);
        }

        return await base.OpenAsync(cancellationToken, errorsExpected).ConfigureAwait(false);
    }

    /// <returns>Whether a table was created.</returns>
    public Task<bool> DefineAsync(DefineMode mode, CancellationToken ct) =>
        DbErrors.TranslateAsync(() =>
            Schema.DefineAsync(
                Context,
                mode,
                Loom.LimitsOf(mode == DefineMode.Migrate ? CommandTimeout ?? 0 : CommandTimeout, ct)
            )
        );

    public Task<bool> IsCurrentAsync(CancellationToken ct) =>
        DbErrors.TranslateAsync(() => Schema.IsCurrentAsync(Context, Loom.LimitsOf(CommandTimeout, ct)));

    /// <summary>A context that returns to its pool must not pass its barrier or its freshness on to the next request.</summary>
    protected override void ResetState(bool disposeDbConnection)
    {
        reads = null;
        base.ResetState(disposeDbConnection);
    }

    /// <inheritdoc cref="ResetState"/>
    protected override ValueTask ResetStateAsync(bool disposeDbConnection)
    {
        reads = null;
        return base.ResetStateAsync(disposeDbConnection);
    }

    protected override DbConnection CreateDbConnection() =>
        new LoomConnection(
            options.Database ?? throw new InvalidOperationException("The context has no store. Call UseLoom(store).")
        );

    protected override void ConnectionEnlistTransaction(System.Transactions.Transaction? transaction)
    {
        if (transaction is not null)
        {
            throw DbErrors.InTransactionScope();
        }
    }

    /// <summary>Checks that the connection may be used now. It returns whether the model must be defined first.</summary>
    private bool Prepare()
    {
        if (TransactionReads.Current is not null)
        {
            throw DbErrors.InLoomTransaction();
        }

        if (System.Transactions.Transaction.Current is not null)
        {
            throw DbErrors.InTransactionScope();
        }

        // After a failed commit, a write would otherwise commit by itself, in what looks like a transaction.
        if (CurrentTransaction?.GetDbTransaction() is LoomDbTransaction { IsOpen: false })
        {
            throw LoomDbTransaction.Ended();
        }

        LoomConnection loom = Loom;
        loom.MaxQueryBytes = options.MaxQueryBytes;
        loom.CommitTimeout = CommandTimeout;
        loom.Session.Redefine = Redefine;
        loom.Session.Fill = Fill;
        loom.Session.Reads = Reads;
        return Schema.HasWorkFor(Context);
    }
}
