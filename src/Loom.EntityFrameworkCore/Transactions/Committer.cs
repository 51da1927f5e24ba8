using System.Runtime.ExceptionServices;
using Loom.Core.Records;
using Loom.Core.Transactions;
using Loom.EntityFrameworkCore.Model;
using Loom.EntityFrameworkCore.Storage;
using Loom.EntityFrameworkCore.Tables;
using Loom.EntityFrameworkCore.Writes;

namespace Loom.EntityFrameworkCore.Transactions;

/// <summary>Runs a statement as the function of one Loom transaction, and again after each conflict (rule X3).</summary>
/// <remarks>
/// The statement reads the replica without a barrier. Its conditions then check the rows that it has changed, the parents
/// and children that its rules have looked at, and that no other transaction has locked those rows. An error of a rule is
/// checked by the same conditions, so a replica that is behind never causes one.
/// </remarks>
internal sealed class Committer(LoomDatabase database, Statement statement, CommandLimits limits)
{
    /// <summary>A large statement that has lost this often takes locks, or small writers might overtake it for ever.</summary>
    private const int MaxLargeRuns = 3;

    private const int LargeLocks = 32;

    private int runs;
    private int count;
    private Revision barrier;

    /// <summary>The locks of the transaction that commits. Without a transaction, the statement only checks for those of others.</summary>
    public HeldLocks? Locks { get; init; }

    /// <summary>Conditions on what was read before this commit. No retry helps if one fails.</summary>
    public IReadOnlyList<Compare> Earlier { get; init; } = [];

    public IReadOnlyList<AddedWrites> Added { get; init; } = [];

    /// <summary>
    /// For a statement that creates tables, returns its other writes and its conditions on those tables. It waits for no lock,
    /// because the transaction that holds one may be waiting for the tables.
    /// </summary>
    public Func<Transaction>? Creates { get; init; }

    /// <returns>The number of rows that the statement has changed.</returns>
    /// <exception cref="LocksNeededException">The statement must wait for other transactions. Nothing was applied.</exception>
    /// <exception cref="UndefinedTableException">A table has been deleted. Nothing was applied.</exception>
    public async Task<int> CommitAsync()
    {
        barrier = statement.Searches
            ? await database.Store.ReadBarrierAsync(limits.Token).ConfigureAwait(false)
            : default;
        CommitLoop loop = new(database.Store, Send: null) { IsFresh = statement.Searches, Timeout = limits.Timeout };
        try
        {
            await loop.RunAsync(RunAsync, limits.Token).ConfigureAwait(false);
        }
        catch (LoomException refusal) when (refusal.Code == LoomErrorCode.UniqueViolation)
        {
            // Another writer has just taken the value. The next run sees that row, and so can name the index.
            await loop.RunAsync(RunAsync, limits.Token).ConfigureAwait(false);
        }

        return count;
    }

    private async ValueTask RunAsync(LoomTransaction transaction)
    {
        TransactionReads reads = transaction.Reads;
        TransactionReads.Enter(null);
        List<Compare> earlier = [.. Earlier, .. Added.SelectMany(one => one.Built.Compares)];
        if (
            earlier.Count > 0
            && !(
                await database
                    .Store.TransactAsync(new(earlier, [], []), ReadConsistency.Local, limits.Token)
                    .ConfigureAwait(false)
            ).Succeeded
        )
        {
            throw DbErrors.Changed();
        }

        // The revision of a commit group may be older than this call.
        Revision revision = reads.Pin(database.Store, database.LocalRevision);
        if (revision < barrier)
        {
            throw reads.LeaveGroup();
        }

        runs += reads.IsRehearsal ? 0 : 1;
        using QueryMeter meter = new(limits);
        Draft draft = await MeteredWork
            .RunAsync(meter, () => Build(new(database, revision, meter, reads)))
            .ConfigureAwait(false);
        foreach (byte[] key in draft.Inherited)
        {
            _ = await reads.GetValueAsync(database.Store, key, at: null).ConfigureAwait(false);
        }

        draft.Conditions.ForEach(condition => Protect(reads.Set, condition));
        draft.Error?.Throw();
        earlier.ForEach(reads.Set.Require);
        foreach (
            Operation write in draft
                .Writes.Concat(Added.SelectMany(one => one.Built.Success))
                .Concat(Locks?.ReleaseWrites() ?? [])
        )
        {
            transaction.Add(write);
        }

        foreach (MapIndexes map in Added.SelectMany(one => one.Maps))
        {
            transaction.NoteWrite(map);
        }
    }

    /// <summary>A row counts as read, so that the writers of one row in this process queue for it and commit in groups.</summary>
    private static void Protect(ReadSet set, Compare condition)
    {
        if (condition is { Range.IsSingle: true, Target: CompareTarget.Mod, Operator: CompareOperator.Equal })
        {
            KeyValue read = new(condition.Range.Start, default, default, new(condition.Number), 0, LeaseId.None);
            set.Add(condition.Range, [read], count: 1, revision: 0);
        }
        else
        {
            set.Require(condition);
        }
    }

    private Draft Build(Snapshot stored)
    {
        Workspace workspace = new(stored, Changes.None);
        try
        {
            count = statement.Run(workspace);
        }
        catch (Exception error)
            when (error
                    is StaleRowException
                        or LoomDbException { SqlState: ['2', ..] or LoomSqlStates.SerializationFailure }
                || DbErrors.OfComputation(error) is not null
            )
        {
            RequireNoWriter(workspace.Obstacle, stored);
            return new(
                workspace.Log.ToConditions(stored),
                [],
                stored.Inherited,
                ExceptionDispatchInfo.Capture(DbErrors.OfComputation(error) ?? error)
            );
        }

        List<Compare> conditions = [];
        List<Operation> writes = CommitWrites.Of(workspace);
        if (Creates?.Invoke() is { } more)
        {
            conditions.AddRange(more.Compares);
            writes.AddRange(more.Success);
        }
        else
        {
            conditions.AddRange(LockConditions(workspace));
            conditions.AddRange(workspace.Changes.Tables.Values.Select(changes => IsDefined(workspace, changes.Table)));
        }

        return new([.. workspace.Log.ToConditions(stored), .. conditions], writes, stored.Inherited, Error: null);
    }

    /// <summary>Makes a statement without a transaction wait for the writer of the row that has failed it.</summary>
    private void RequireNoWriter(TableRow? obstacle, Snapshot stored)
    {
        if (obstacle is null || Locks is not null || Creates is not null)
        {
            return;
        }

        RowLock wanted = RowLock.OnRow(obstacle);
        if (RowLockEntry.Read(RowLockEntry.RangesOf(database, [wanted]), stored.Read).Count > 0)
        {
            throw new LocksNeededException([(wanted, obstacle.Table)]);
        }
    }

    /// <summary>Returns the condition that a table exists. It also shows the store that this writer keeps the table's rules.</summary>
    private Compare IsDefined(Workspace workspace, Table table) =>
        new(
            KeyRange.Single(database.MapOf(table).Table),
            CompareTarget.Mod,
            CompareOperator.Equal,
            workspace.MarkOf(table) ?? throw new UndefinedTableException()
        );

    /// <summary>Returns the conditions that no other transaction locks what this commit writes without a lock of its own.</summary>
    private IEnumerable<Compare> LockConditions(Workspace workspace)
    {
        List<(RowLock Lock, Table Table)> missing = Locks?.Missing(workspace.Locks) ?? workspace.Locks;
        if (missing.Count == 0)
        {
            return [];
        }

        KeyRange[] ranges = [.. RowLockEntry.RangesOf(database, missing.Select(one => one.Lock))];
        LockTable others = new(RowLockEntry.Read(ranges, workspace.Stored.Read));
        return
            (runs > MaxLargeRuns && missing.Count > LargeLocks)
            || missing.Exists(one => others.Overlapping(one.Lock).Any())
            ? throw new LocksNeededException(missing)
            : ranges.Select(range => new Compare(
                range,
                CompareTarget.Mod,
                CompareOperator.Less,
                workspace.Stored.Revision.Number + 1
            ));
    }

    /// <summary>What one run has built. With an error it has no writes, and its conditions check the reason for that error.</summary>
    private sealed record Draft(
        List<Compare> Conditions,
        List<Operation> Writes,
        List<byte[]> Inherited,
        ExceptionDispatchInfo? Error
    );
}

/// <summary>A commit must take these locks first.</summary>
internal sealed class LocksNeededException(List<(RowLock Lock, Table Table)> locks) : Exception
{
    public List<(RowLock Lock, Table Table)> Locks => locks;
}

/// <summary>A commit has found that one of its tables has been deleted since this process defined it.</summary>
internal sealed class UndefinedTableException : Exception;
