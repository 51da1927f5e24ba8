using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using Loom.Core.Model;
using Loom.Core.Records;
using Loom.Core.Runtime;
using Loom.Core.Transactions;
using Loom.EntityFrameworkCore.Model;
using Loom.EntityFrameworkCore.Storage;
using Loom.EntityFrameworkCore.Writes;
using Loom.Store.Access;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Metadata;

namespace Loom.EntityFrameworkCore.Schema;

/// <summary>Takes the place of migrations: it checks a model against the stored tables, and adds what those lack.</summary>
/// <remarks>A process does that once for each model, before the model's first query or write. Safe from any thread.</remarks>
[SuppressMessage("Design", "CA1001", Justification = "The semaphore has no handle.")]
internal sealed class DatabaseSchema(LoomDatabase database)
{
    private static readonly ConditionalWeakTable<LoomDatabase, DatabaseSchema> All = [];

    private static readonly TimeSpan MaxStartWait = TimeSpan.FromMinutes(5);

    private readonly ConditionalWeakTable<IModel, ModelUpkeep> defined = [];
    private readonly SemaphoreSlim turn = new(1);

    private HeldRules Claims => field ??= new(database, defined.Clear);

    private LoomStore Store => database.Store;

    public static DatabaseSchema Of(LoomDatabase database) => All.GetValue(database, static one => new(one));

    /// <summary>Returns whether a call of a context must wait for <see cref="DefineAsync"/> first.</summary>
    /// <remarks>Upkeep could wait for the locks of the context's own transaction. The translation of a backfill needs no table.</remarks>
    public bool HasWorkFor(DbContext context) =>
        (
            !defined.TryGetValue(context.Model, out ModelUpkeep? upkeep)
            || (upkeep.IsDue && IsOutsideTransaction(context))
        ) && BulkWrite.Catcher is null;

    /// <inheritdoc cref="ModelUpkeep.HasRowsToFill"/>
    public bool HasRowsToFill(IModel model, Revision revision) =>
        defined.TryGetValue(model, out ModelUpkeep? upkeep) && (upkeep.IsOutdated || upkeep.HasRowsToFill(revision));

    /// <summary>Opens the store if its host has not started yet, and waits until the replica has all acknowledged writes.</summary>
    public async Task ReachClusterAsync(CancellationToken ct)
    {
        await database.Store.OpenEarlyAsync(ct).ConfigureAwait(false);
        long startedAt = Stopwatch.GetTimestamp();
        _ = await Retries.RunAsync(() => Store.ReadBarrierAsync(ct), PauseAfter, ct).ConfigureAwait(false);

        // An error would end the start of an application whose other servers are only a little late.
        TimeSpan? PauseAfter(LoomException error, int tries) =>
            error.IsTransient && HostWork.IsCurrent && Stopwatch.GetElapsedTime(startedAt) < MaxStartWait
                ? TimeSpan.FromMilliseconds(200)
                : null;
    }

    /// <summary>Returns whether the database has a table.</summary>
    public async Task<bool> ExistsAsync(CancellationToken ct)
    {
        await ReachClusterAsync(ct).ConfigureAwait(false);
        return database.Store.Range(StoredShape.Query(database.Keys)).KeyValues.Any(IsTable);
    }

    /// <summary>Returns whether the store has all tables, rules and rows of <c>HasData</c> that a context's model asks for.</summary>
    public async Task<bool> IsCurrentAsync(DbContext context, CommandLimits limits)
    {
        await ReachClusterAsync(limits.Token).ConfigureAwait(false);
        return await new ModelDefinition(database, context, limits).IsCurrentAsync().ConfigureAwait(false);
    }

    /// <summary>Defines the tables of a context's model.</summary>
    /// <param name="context">The context.</param>
    /// <param name="mode">How much to do.</param>
    /// <param name="limits">The limits for each wait.</param>
    /// <returns>Whether this call has created a table.</returns>
    public async Task<bool> DefineAsync(DbContext context, DefineMode mode, CommandLimits limits)
    {
        TransactionReads.Enter(null);
        if (mode == DefineMode.IfUnknown && UpkeepOf(context.Model) is { } known)
        {
            await known.RunAsync(limits).ConfigureAwait(false);
            return false;
        }

        await ReachClusterAsync(limits.Token).ConfigureAwait(false);
        if (!await turn.WaitAsync(limits.Timeout, limits.Token).ConfigureAwait(false))
        {
            throw new LoomDbException(
                LoomSqlStates.LockNotAvailable,
                "Another call still checks the stored tables against the model. Nothing was applied. Try again. To do that work before the first request, call Database.MigrateAsync() at the start."
            );
        }

        try
        {
            if (mode == DefineMode.IfUnknown && UpkeepOf(context.Model) is not null)
            {
                return false;
            }

            (bool hasCreated, ModelUpkeep upkeep) = await new ModelDefinition(database, context, limits)
                .ApplyAsync(Claims, fills: IsOutsideTransaction(context))
                .ConfigureAwait(false);
            defined.AddOrUpdate(context.Model, upkeep);
            return hasCreated;
        }
        catch (LoomException unknown) when (unknown.Outcome == WriteOutcome.Unknown)
        {
            // Each change of a definition may be repeated, and the caller's own write has not been sent.
            throw new LoomDbException(
                LoomSqlStates.CannotConnectNow,
                "The cluster has not defined the tables in time. Try again.",
                unknown
            );
        }
        finally
        {
            turn.Release();
        }
    }

    /// <summary>Deletes all tables with their rows, indexes and counters. Other keys under the database's name stay.</summary>
    public async Task DeleteAsync(CancellationToken ct)
    {
        defined.Clear();
        await Claims.ReleaseAsync(rules: null).ConfigureAwait(false);
        RangeResult shapes = await Store
            .RangeAsync(StoredShape.Query(database.Keys), ReadConsistency.Linearizable, ct)
            .ConfigureAwait(false);
        await Task.WhenAll(
                shapes.KeyValues.Where(IsTable).Select(shape => DeleteTableAsync(new(shape.Key), shape.Value, ct))
            )
            .ConfigureAwait(false);
        await Store.DeleteAsync(KeyRange.Prefix(IdBlocks.KeyOf(database.Name + "/")), ct).ConfigureAwait(false);
    }

    private static bool IsOutsideTransaction(DbContext context) => context.Database.CurrentTransaction is null;

    private ModelUpkeep? UpkeepOf(IModel model) =>
        defined.TryGetValue(model, out ModelUpkeep? upkeep) && !upkeep.IsOutdated ? upkeep : null;

    private static bool IsTable(KeyValue shape) => Core.Shapes.MapShape.Read(shape.Value.Span)?.Table is not null;

    /// <summary>The shape goes last, so that a delete which has stopped halfway can be repeated.</summary>
    private async Task DeleteTableAsync(MapKeys map, ReadOnlyMemory<byte> shape, CancellationToken ct)
    {
        const int StepKeys = 5000;
        StoredIndex[] indexes = StoredIndex.ReadAll(
            await Store.RangeAsync(StoredIndex.Query(map.Records), ReadConsistency.Local, ct).ConfigureAwait(false)
        );
        if (indexes.Length > 0)
        {
            await Store
                .TransactAsync(
                    new([], [.. indexes.Select(one => IndexOperation.Of(IndexAction.Drop, map, one.Id))], []),
                    null,
                    ct
                )
                .ConfigureAwait(false);
        }

        // This condition always holds. It shows the store that the table's owner deletes the rows.
        Compare owns = new(KeyRange.Single(map.Table), CompareTarget.Mod, CompareOperator.Greater, -1);
        RangeQuery first = new(map.Whole)
        {
            Limit = StepKeys,
            KeysOnly = true,
            SkipsCount = true,
        };
        while (
            (await Store.RangeAsync(first, ReadConsistency.Local, ct).ConfigureAwait(false)).KeyValues is [.., var last]
        )
        {
            DeleteOperation step = new(map.Whole with { End = (byte[])[.. last.Key.Span, 0] });
            await Store.TransactAsync(new([owns], [step], []), null, ct).ConfigureAwait(false);
        }

        await Store.TransactAsync(StoredShape.Replace(map, shape, default), null, ct).ConfigureAwait(false);
    }
}

internal enum DefineMode
{
    /// <summary>Does only the upkeep if this process has defined the model before.</summary>
    IfUnknown,

    /// <summary>Checks the store again, and creates what is missing.</summary>
    Create,

    /// <summary>Also waits for new indexes without a timeout, unless the context has one.</summary>
    Migrate,
}
