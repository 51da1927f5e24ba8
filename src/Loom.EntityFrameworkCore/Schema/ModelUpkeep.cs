using System.Diagnostics.CodeAnalysis;
using Loom.Core.Model;
using Loom.Core.Records;
using Loom.EntityFrameworkCore.Model;
using Loom.EntityFrameworkCore.Storage;
using Loom.EntityFrameworkCore.Tables;
using Loom.EntityFrameworkCore.Writes;
using Microsoft.Extensions.Logging;

namespace Loom.EntityFrameworkCore.Schema;

/// <summary>Does the work that remains for a defined model while other releases run. Safe from any thread.</summary>
/// <remarks>
/// It fills the rows that an older release writes, and drops the indexes that the model has given up. The calls of the
/// application drive it, so a row is filled before the call that might read it. Most models leave it nothing to do.
/// </remarks>
/// <param name="database">The database.</param>
/// <param name="backfills">The backfills of the model.</param>
/// <param name="retired">The indexes to drop. They are chosen once, because one that comes later belongs to a later release.</param>
/// <param name="log">Gets the errors.</param>
[SuppressMessage("Design", "CA1001", Justification = "The semaphore has no handle.")]
internal sealed class ModelUpkeep(
    LoomDatabase database,
    Backfill[] backfills,
    (Table Table, string Id)[] retired,
    ILogger log
)
{
    /// <summary>A row that cannot be filled must not hold up those behind it.</summary>
    private const int MaxBadRows = 100;

    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(5);

    private readonly SemaphoreSlim turn = new(1);
    private long fillAt;
    private long retireAt;

    /// <summary>Whether an index that a backfill needs is gone, so that the model must be defined again.</summary>
    public bool IsOutdated { get; private set; }

    /// <summary>Whether there is work now. That costs no round trip.</summary>
    public bool IsDue => IsOutdated || RetiresNow || FillsNow;

    private long Now => database.Store.Time.GetUtcNow().UtcTicks;

    private bool RetiresNow => retired.Length > 0 && Now >= retireAt;

    private bool FillsNow => HasRowsToFill(revision: default);

    /// <summary>Returns whether a revision of the local replica has rows that <see cref="RunAsync"/> would fill.</summary>
    public bool HasRowsToFill(Revision revision)
    {
        try
        {
            return backfills.Length > 0 && Now >= fillAt && backfills.Any(one => one.HasRows(database, revision));
        }
        catch (LoomException error)
        {
            // The call itself reports any other error of the store.
            IsOutdated |= error.Code == LoomErrorCode.IndexNotBuilt;
            return IsOutdated;
        }
    }

    /// <summary>Does the work that is due. It logs an error, because one bad row must not fail each call of the application.</summary>
    public async Task RunAsync(CommandLimits limits)
    {
        // Each call of the application waits here, so a row that a long transaction has locked is left for later.
        limits = limits with { Timeout = limits.Timeout < Pause ? limits.Timeout : Pause };
        if (!await turn.WaitAsync(limits.Timeout, limits.Token).ConfigureAwait(false))
        {
            return;
        }

        try
        {
            if (RetiresNow)
            {
                retireAt = Now + Pause.Ticks;
                await RetireAsync(limits.Token).ConfigureAwait(false);
            }

            foreach (Backfill backfill in FillsNow ? backfills : [])
            {
                await backfill.RunAsync(database, limits, MaxBadRows).ConfigureAwait(false);
            }
        }
        catch (LoomDbException error) when (error.SqlState == LoomSqlStates.SerializationFailure)
        {
            // The write needs a table or a unique index that is gone.
            IsOutdated = true;
        }
        catch (Exception error) when (error is LoomException or LoomDbException)
        {
            fillAt = Now + Pause.Ticks;
            log.LogError(
                SchemaEvents.ModelUpkeepFailed,
                "The rows of an older release could not be filled, or a former index could not be dropped. Such rows read the default of their column, and this is tried again: {Message}",
                error.Message
            );
        }
        finally
        {
            turn.Release();
        }
    }

    /// <summary>Drops each former index that no server has used for a minute, or claims, once its successors are built.</summary>
    private async Task RetireAsync(CancellationToken ct)
    {
        foreach ((Table table, string id) in retired)
        {
            MapKeys map = database.MapOf(table);
            string rule = RowRule.NameOfUnique(id);
            StoredIndex[] stored = StoredIndex.ReadAll(database.Store.Range(StoredIndex.Query(map.Records)));
            if (
                Array.Find(stored, one => one.Id == id) is { } old
                && old.IsUnusedFor(IndexDefinitions.GracePeriod, database.Store.Time.GetUtcNow())
                && table.Indexes.Skip(1).All(own => stored.Any(one => one.Id == own.Id && one.IsBuilt))
                && !RuleClaims.IsClaimed(database, table.Name, rule)
            )
            {
                Transaction drop = new(
                    [RuleClaims.IsUnclaimed(database, table.Name, rule)],
                    [IndexOperation.Of(IndexAction.Drop, map, id)],
                    []
                );
                await database.Store.TransactAsync(drop, null, ct).ConfigureAwait(false);
            }
        }
    }
}
