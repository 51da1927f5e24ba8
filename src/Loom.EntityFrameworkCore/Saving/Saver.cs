using Loom.EntityFrameworkCore.Ado;
using Loom.EntityFrameworkCore.Model;
using Loom.EntityFrameworkCore.Transactions;
using Loom.EntityFrameworkCore.Writes;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.EntityFrameworkCore.Update;

namespace Loom.EntityFrameworkCore.Saving;

/// <summary>Runs <c>SaveChanges</c> as one statement, in the order that EF Core has found for its rows.</summary>
internal sealed class Saver(
    DatabaseDependencies dependencies,
    RelationalDatabaseDependencies relational,
    ICurrentDbContext current,
    IDiagnosticsLogger<DbLoggerCategory.Update> log
) : RelationalDatabase(dependencies, relational)
{
    /// <summary>The function whose writes the <c>SaveChanges</c> that is under way must commit too. It is null once they are saved.</summary>
    public Action<LoomTransaction>? Addition { get; set; }

    public override int SaveChanges(IList<IUpdateEntry> entries) => SaveAsync(entries, isAsync: false, default).Block();

    public override Task<int> SaveChangesAsync(
        IList<IUpdateEntry> entries,
        CancellationToken cancellationToken = default
    ) => SaveAsync(entries, isAsync: true, cancellationToken);

    /// <summary>Saves some entries, and the writes of <see cref="Addition"/>.</summary>
    /// <param name="entries">The entries.</param>
    /// <param name="isAsync">Which methods of interceptors to call. A synchronous caller blocks in any case.</param>
    /// <param name="ct">Stops the waiting, not a commit that was sent.</param>
    public async Task<int> SaveAsync(IList<IUpdateEntry> entries, bool isAsync, CancellationToken ct)
    {
        IRelationalConnection connection = RelationalDependencies.Connection;
        _ = isAsync ? await connection.OpenAsync(ct).ConfigureAwait(false) : connection.Open();
        try
        {
            LoomConnection loom = (LoomConnection)connection.DbConnection;
            CommandLimits limits = loom.LimitsOf(connection.CommandTimeout, ct);
            List<RowCommand> commands = await PrepareAsync(entries, new(loom.Session.Database, limits))
                .ConfigureAwait(false);
            AddedWrites? added = Addition is { } function
                ? await AddedWrites
                    .RunAsync(loom.Session.Database, t => GeneratedValues.Lend(entries, () => function(t)), ct)
                    .ConfigureAwait(false)
                : null;
            int count = commands.Count;
            await using IDbContextTransaction? asked = await BeginIfAskedAsync(isAsync, ct).ConfigureAwait(false);
            while (await TryWriteAsync(loom.Session, commands, added, limits).ConfigureAwait(false) is { } stale)
            {
                await ThrowUnlessSuppressedAsync(stale, isAsync, ct).ConfigureAwait(false);
                commands.Remove(stale);
            }

            if (isAsync && asked is not null)
            {
                await asked.CommitAsync(ct).ConfigureAwait(false);
            }
            else
            {
                asked?.Commit();
            }

            Addition = null;
            commands.ForEach(command => command.Complete());
            return count;
        }
        catch (Exception error)
            when ((
                    error as LoomDbException
                    ?? DbErrors.Translate(error)
                    ?? (error is OverflowException ? DbErrors.OfComputation(error) : null)
                )
                    is { } cause
            )
        {
            throw new DbUpdateException(RelationalStrings.UpdateStoreException, cause, cause.Entries ?? [.. entries]);
        }
        finally
        {
            RelationalDependencies.BatchPreparer.ResetState();
            _ = isAsync ? await connection.CloseAsync().ConfigureAwait(false) : connection.Close();
        }
    }

    /// <summary>Writes all rows, or none. It returns null, or the first command whose row has changed.</summary>
    private static async Task<RowCommand?> TryWriteAsync(
        DbSession session,
        List<RowCommand> commands,
        AddedWrites? added,
        CommandLimits limits
    )
    {
        try
        {
            if (commands.Count > 0 || added is not null)
            {
                await session.WriteAsync(new SimpleStatement(Run), added, limits).ConfigureAwait(false);
            }

            return null;
        }
        catch (StaleRowException stale)
        {
            return commands[stale.Position];
        }

        int Run(Workspace workspace)
        {
            for (int i = 0; i < commands.Count; i++)
            {
                try
                {
                    if (!commands[i].TryRun(workspace))
                    {
                        throw new StaleRowException(i);
                    }

                    workspace.Settle();
                }
                catch (LoomDbException broken) when (broken.TableName is not null)
                {
                    broken.Entries = commands[i].Entries;
                    throw;
                }
            }

            return commands.Count;
        }
    }

    /// <summary>A save is atomic by itself. An application asks for a transaction so that its interceptors see one.</summary>
    private async ValueTask<IDbContextTransaction?> BeginIfAskedAsync(bool isAsync, CancellationToken ct)
    {
        IRelationalConnection connection = RelationalDependencies.Connection;
        if (
            current.Context.Database.AutoTransactionBehavior != AutoTransactionBehavior.Always
            || connection.CurrentTransaction is not null
        )
        {
            return null;
        }

        return isAsync
            ? await connection.BeginTransactionAsync(ct).ConfigureAwait(false)
            : connection.BeginTransaction();
    }

    private async Task<List<RowCommand>> PrepareAsync(IList<IUpdateEntry> entries, IdPool ids)
    {
        await ids.ReserveAsync(entries).ConfigureAwait(false);
        List<RowCommand> commands = new(entries.Count);

        // EF Core reads the values of a batch only after the one before, so a generated key has reached the children by then.
        foreach (
            ModificationCommandBatch batch in RelationalDependencies.BatchPreparer.BatchCommands(
                entries,
                Dependencies.UpdateAdapterFactory.Create()
            )
        )
        {
            foreach (IReadOnlyModificationCommand command in batch.ModificationCommands)
            {
                commands.Add(await RowCommand.PrepareAsync(command, ids).ConfigureAwait(false));
            }
        }

        return commands;
    }

    private async Task ThrowUnlessSuppressedAsync(RowCommand stale, bool isAsync, CancellationToken ct)
    {
        DbUpdateConcurrencyException conflict = new(RelationalStrings.UpdateConcurrencyException(1, 0), stale.Entries);
        InterceptionResult result = isAsync
            ? await log.OptimisticConcurrencyExceptionAsync(current.Context, stale.Entries, conflict, null, ct)
                .ConfigureAwait(false)
            : log.OptimisticConcurrencyException(current.Context, stale.Entries, conflict, null);
        if (!result.IsSuppressed)
        {
            throw conflict;
        }
    }
}
