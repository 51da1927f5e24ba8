using System.Data;
using Loom.Core.Transactions;
using Loom.EntityFrameworkCore.Model;
using Loom.EntityFrameworkCore.Storage;
using Loom.EntityFrameworkCore.Writes;

namespace Loom.EntityFrameworkCore.Transactions;

/// <summary>Runs the statements of one connection: in its transaction if it has one, and otherwise each in a commit of its own.</summary>
internal sealed class DbSession(LoomDatabase database)
{
    private const int MaxFills = 8;

    public LoomDatabase Database => database;

    public OpenTransaction? Transaction { get; set; }

    /// <summary>Defines the tables of the context that uses the connection again, after one of them was deleted.</summary>
    public Func<CancellationToken, Task>? Redefine { get; set; }

    /// <summary>Runs the backfills of that context if a revision has rows for them, and otherwise returns null.</summary>
    public Func<Revision, CancellationToken, Task?>? Fill { get; set; }

    /// <summary>The freshness of the context that uses the connection.</summary>
    public ContextReads Reads { get; set; } = new(QueryFreshness.Latest);

    /// <summary>Returns the tables as the next statement sees them. They have every write that was acknowledged before.</summary>
    public ValueTask<Func<QueryMeter, RowView>> OpenAsync(CancellationToken ct) =>
        OpenAsync([], QueryFreshness.Latest, ct);

    /// <summary>Returns the tables as the next query sees them. In a transaction, its isolation level decides that.</summary>
    /// <inheritdoc cref="ContextReads.WaitAsync" path="/param"/>
    public async ValueTask<Func<QueryMeter, RowView>> OpenAsync(
        KeyRange[] keys,
        QueryFreshness? asked,
        CancellationToken ct
    )
    {
        ThrowIfInFunction();
        if (Transaction is { } open)
        {
            return await open.OpenAsync(ct).ConfigureAwait(false);
        }

        Revision revision = await Reads.WaitAsync(database, keys, asked, ct).ConfigureAwait(false);

        // The wait may have brought rows of an old server. A steady stream of those must not hold the query up for ever.
        for (int fills = 0; fills < MaxFills && Fill?.Invoke(revision, ct) is { } filling; fills++)
        {
            await filling.ConfigureAwait(false);
            revision = database.LocalRevision;
        }

        return meter => new(new(database, revision, meter), Changes.None);
    }

    /// <returns>The number of rows that the statement has changed.</returns>
    public Task<int> WriteAsync(Statement statement, AddedWrites? added, CommandLimits limits)
    {
        ThrowIfInFunction();
        return Transaction is { } open
            ? WithTablesAsync(() => open.WriteAsync(statement, added, limits), limits.Token)
            : WithTablesAsync(() => CommitAloneAsync(statement, added, limits), limits.Token);
    }

    /// <summary>Commits the open transaction. It has ended afterwards, also if the commit has failed.</summary>
    public async Task CommitAsync(CommandLimits limits)
    {
        ThrowIfInFunction();
        OpenTransaction open = Transaction!;
        Transaction = null;
        try
        {
            await WithTablesAsync(CommitOnceAsync, limits.Token).ConfigureAwait(false);
        }
        finally
        {
            await open.EndAsync().ConfigureAwait(false);
        }

        async Task<int> CommitOnceAsync()
        {
            await open.CommitAsync(limits).ConfigureAwait(false);
            return 0;
        }
    }

    public Task RollBackAsync()
    {
        OpenTransaction? open = Transaction;
        Transaction = null;
        return open?.EndAsync() ?? Task.CompletedTask;
    }

    private static void ThrowIfInFunction()
    {
        if (TransactionReads.Current is not null)
        {
            throw DbErrors.InLoomTransaction();
        }
    }

    private async Task<int> WithTablesAsync(Func<Task<int>> commit, CancellationToken ct)
    {
        const int MaxTries = 3;
        const int MaxLifted = 64;
        int lifted = 0;
        for (int tries = 1; ; tries++)
        {
            try
            {
                return await commit().ConfigureAwait(false);
            }
            catch (LapsedRuleException lapsed)
            {
                await (
                    ++lifted <= MaxLifted ? lapsed.LiftAsync(database, ct) : throw DbErrors.Changed()
                ).ConfigureAwait(false);
                tries--;
            }
            catch (UndefinedTableException) when (tries == MaxTries)
            {
                throw DbErrors.Changed();
            }
            catch (Exception error)
                when (tries < MaxTries
                    && error is UndefinedTableException or LoomException { Code: LoomErrorCode.IndexNotBuilt }
                )
            {
                await Redefine!(ct).ConfigureAwait(false);
            }
        }
    }

    private async Task<int> CommitAloneAsync(Statement statement, AddedWrites? added, CommandLimits limits)
    {
        try
        {
            return await new Committer(database, statement, limits) { Added = added is null ? [] : [added] }
                .CommitAsync()
                .ConfigureAwait(false);
        }
        catch (LocksNeededException)
        {
            // It waits in line, as a transaction of one statement.
            OpenTransaction own = new(database, IsolationLevel.ReadCommitted, new(limits));
            try
            {
                int count = await own.WriteAsync(statement, added, limits).ConfigureAwait(false);
                await own.CommitAsync(limits).ConfigureAwait(false);
                return count;
            }
            finally
            {
                await own.EndAsync().ConfigureAwait(false);
            }
        }
    }
}
