using System.Collections.Immutable;
using System.Data;
using System.Diagnostics;
using Loom.EntityFrameworkCore.Model;
using Loom.EntityFrameworkCore.Storage;
using Loom.EntityFrameworkCore.Tables;
using Loom.EntityFrameworkCore.Writes;

namespace Loom.EntityFrameworkCore.Transactions;

/// <summary>A transaction of several statements. It locks the rows that it writes, keeps them in memory, and commits once.</summary>
/// <remarks>
/// At ReadCommitted each statement reads the newest rows, and a write runs again once it has its locks. At the higher levels
/// all statements read one revision, and a write fails if its row has changed since. Serializable also checks each read at
/// the commit. A statement that fails changes nothing, and the transaction goes on.
/// </remarks>
/// <param name="database">The database.</param>
/// <param name="level">The isolation level.</param>
/// <param name="memory">Is charged for what it keeps between its statements. The transaction disposes of it at its end.</param>
internal sealed class OpenTransaction(LoomDatabase database, IsolationLevel level, QueryMeter memory)
{
    private const int MaxSavepoints = 10_000;

    private readonly HeldLocks locks = new(database);
    private readonly ReadLog? reads = level == IsolationLevel.Serializable ? new(memory) : null;
    private readonly List<Savepoint> savepoints = [];
    private Changes changes = Changes.None;
    private ImmutableList<AddedWrites> added = [];
    private long addedBytes;
    private long supersededBytes;
    private long chargedBytes;
    private Revision pinned;
    private TableRow? obstacle;

    private bool ReadsOneRevision =>
        level is IsolationLevel.RepeatableRead or IsolationLevel.Snapshot or IsolationLevel.Serializable;

    /// <summary>Returns the tables as the next query sees them.</summary>
    public async ValueTask<Func<QueryMeter, RowView>> OpenAsync(CancellationToken ct)
    {
        Revision revision = await FreshRevisionAsync(ct).ConfigureAwait(false);
        Changes own = changes;
        return meter => new(new(database, revision, meter), own, reads);
    }

    /// <summary>Runs a statement, after it has waited for the locks of the rows that it writes.</summary>
    /// <returns>The number of rows that it has changed.</returns>
    public async Task<int> WriteAsync(Statement statement, AddedWrites? more, CommandLimits limits)
    {
        int locksBefore = locks.Count;
        try
        {
            (Workspace workspace, int count) = await RunPastObstaclesAsync(statement, limits).ConfigureAwait(false);

            // A savepoint keeps the earlier versions of the rows that were written again.
            long superseded = Math.Min(
                supersededBytes + workspace.SupersededBytes,
                savepoints.Sum(one => one.Changes.Bytes)
            );
            Charge(workspace.Changes, addedBytes + (more?.Bytes ?? 0), superseded);
            changes = workspace.Changes;
            added = more is null ? added : added.Add(more);
            return count;
        }
        catch
        {
            await locks.ReleaseAsync(locksBefore).ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>Commits. Call <see cref="EndAsync"/> afterwards, also if it has failed.</summary>
    public async Task CommitAsync(CommandLimits limits)
    {
        if (changes.Count == 0 && added.IsEmpty)
        {
            return;
        }

        Statement all = new SimpleStatement(workspace =>
        {
            workspace.Repeat(changes);
            return 0;
        });
        IReadOnlyList<Compare> earlier = await ReadConditionsAsync(limits).ConfigureAwait(false);
        long startedAt = Stopwatch.GetTimestamp();
        while (true)
        {
            try
            {
                await new Committer(database, all, limits)
                {
                    Locks = locks,
                    Earlier = earlier,
                    Added = added,
                }
                    .CommitAsync()
                    .ConfigureAwait(false);
                locks.NoteReleased();
                return;
            }
            catch (LocksNeededException cascade)
            {
                // A deleted row has got new children meanwhile.
                await locks.AcquireAsync(cascade.Locks, Rest(limits, startedAt)).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Releases the locks that no commit has released.</summary>
    public Task EndAsync()
    {
        savepoints.Clear();
        changes = Changes.None;
        added = [];
        memory.Dispose();
        return locks.ReleaseAsync(0);
    }

    public void Save(string name) =>
        savepoints.Add(
            savepoints.Count < MaxSavepoints
                ? new(name, changes, added, locks.Count, addedBytes, supersededBytes)
                : throw new InvalidOperationException(
                    $"The transaction has {MaxSavepoints} savepoints. Nothing was changed. Call ReleaseSavepoint for those that you no longer need."
                )
        );

    /// <summary>Undoes all that came after the latest savepoint with this name. That savepoint stays.</summary>
    public Task RollBackAsync(string name)
    {
        int position = PositionOf(name);
        savepoints.RemoveRange(position + 1, savepoints.Count - position - 1);
        Charge(savepoints[position].Changes, savepoints[position].AddedBytes, savepoints[position].SupersededBytes);
        changes = savepoints[position].Changes;
        added = savepoints[position].Added;
        return locks.ReleaseAsync(savepoints[position].Locks);
    }

    public void Release(string name)
    {
        int position = PositionOf(name);
        savepoints.RemoveRange(position, savepoints.Count - position);
    }

    private static CommandLimits Rest(CommandLimits limits, long startedAt) =>
        limits.Timeout - Stopwatch.GetElapsedTime(startedAt) is { Ticks: > 0 } left
            ? limits with
            {
                Timeout = left,
            }
            : throw new LoomDbException(
                LoomSqlStates.LockNotAvailable,
                "Other transactions have added rows that this one must lock, until the command's timeout. Nothing was applied. Try again."
            );

    /// <summary>Notes what the transaction will hold. If that is too much, it throws, and notes nothing.</summary>
    private void Charge(Changes rows, long ofAdded, long superseded)
    {
        const int BytesBesideRow = 500;
        if (rows.Bytes + ofAdded > database.Store.Replica.Options.MaxRequestBytes)
        {
            throw DbErrors.TooLarge();
        }

        long total = rows.Bytes + ((long)BytesBesideRow * rows.Count) + ofAdded + superseded;
        memory.Change(total - chargedBytes);
        chargedBytes = total;
        addedBytes = ofAdded;
        supersededBytes = superseded;
    }

    private int PositionOf(string name) =>
        savepoints.FindLastIndex(one => one.Name == name) is >= 0 and int position
            ? position
            : throw new LoomDbException(
                LoomSqlStates.InvalidSavepointSpecification,
                $"The transaction has no savepoint '{name}'. Nothing was changed. Call CreateSavepoint first."
            );

    private async ValueTask<Revision> FreshRevisionAsync(CancellationToken ct)
    {
        if (!ReadsOneRevision || pinned == default)
        {
            pinned = await database.Store.ReadBarrierAsync(ct).ConfigureAwait(false);
        }

        return pinned;
    }

    private async ValueTask<(Workspace Workspace, int Count)> RunAsync(
        Statement statement,
        Revision revision,
        CommandLimits limits
    )
    {
        using QueryMeter meter = new(limits);
        return await MeteredWork.RunAsync(meter, Run).ConfigureAwait(false);

        (Workspace, int) Run()
        {
            Workspace workspace = new(new(database, revision, meter), changes, revision == pinned ? reads : null);
            try
            {
                return (workspace, statement.Run(workspace));
            }
            finally
            {
                obstacle = workspace.Obstacle;
            }
        }
    }

    /// <summary>A duplicate or a child fails a statement only once its writer has ended, because that one may remove it.</summary>
    private async Task<(Workspace Workspace, int Count)> RunPastObstaclesAsync(
        Statement statement,
        CommandLimits limits
    )
    {
        long startedAt = Stopwatch.GetTimestamp();
        for (CommandLimits rest = limits; ; rest = Rest(limits, startedAt))
        {
            obstacle = null;
            try
            {
                return await (
                    ReadsOneRevision ? RunAtSnapshotAsync(statement, rest) : RunAtNewestAsync(statement, rest)
                ).ConfigureAwait(false);
            }
            catch (LoomDbException) when (obstacle is { } row)
            {
                bool hasWaited = await locks.WaitForWritersAsync(row, rest).ConfigureAwait(false);
                if (ReadsOneRevision)
                {
                    // This throws unless the row was in the way only in the snapshot. Then a new transaction would succeed.
                    _ = await RunAsync(statement, database.LocalRevision, rest).ConfigureAwait(false);
                    throw DbErrors.Changed();
                }

                if (!hasWaited)
                {
                    throw;
                }
            }
        }
    }

    private async Task<(Workspace Workspace, int Count)> RunAtNewestAsync(Statement statement, CommandLimits limits)
    {
        long startedAt = Stopwatch.GetTimestamp();
        bool isFresh = false;
        for (bool needsBarrier = statement.Searches; ; )
        {
            if (needsBarrier)
            {
                await database.Store.ReadBarrierAsync(limits.Token).ConfigureAwait(false);
                isFresh = true;
            }

            (Workspace Workspace, int Count) run;
            try
            {
                run = await RunAsync(statement, database.LocalRevision, limits).ConfigureAwait(false);
            }
            catch (Exception error)
                when (!isFresh && error is StaleRowException or LoomDbException { SqlState: ['2', ..] })
            {
                // The replica may be behind.
                needsBarrier = true;
                continue;
            }

            List<(RowLock, Table)> missing = locks.Missing(run.Workspace.Locks);
            needsBarrier = missing.Count == 0 && run.Count == 0 && !isFresh;
            if (missing.Count > 0)
            {
                statement.KeepRows();
                await locks.AcquireAsync(missing, Rest(limits, startedAt)).ConfigureAwait(false);
                isFresh = true;
            }
            else if (!needsBarrier)
            {
                return run;
            }
        }
    }

    private async Task<(Workspace Workspace, int Count)> RunAtSnapshotAsync(Statement statement, CommandLimits limits)
    {
        Revision revision = await FreshRevisionAsync(limits.Token).ConfigureAwait(false);
        (Workspace workspace, int count) = await RunAsync(statement, revision, limits).ConfigureAwait(false);
        await locks.AcquireAsync(locks.Missing(workspace.Locks), limits).ConfigureAwait(false);
        using QueryMeter meter = new(limits);
        return await MeteredWork.RunAsync(meter, RequireUnchanged).ConfigureAwait(false);

        (Workspace, int) RequireUnchanged()
        {
            Snapshot newest = new(database, database.LocalRevision, meter);
            foreach ((Table table, ReadOnlyMemory<byte> id) in workspace.Written)
            {
                Workspace.RequireBasis(workspace.Changes.Of(table)!.Rows[id], newest.Get(table, id));
            }

            return (workspace, count);
        }
    }

    private async Task<IReadOnlyList<Compare>> ReadConditionsAsync(CommandLimits limits)
    {
        using QueryMeter meter = new(limits);
        return reads is null
            ? []
            : await MeteredWork
                .RunAsync(meter, () => reads.ToConditions(new(database, pinned, meter)))
                .ConfigureAwait(false);
    }

    private sealed record Savepoint(
        string Name,
        Changes Changes,
        ImmutableList<AddedWrites> Added,
        int Locks,
        long AddedBytes,
        long SupersededBytes
    );
}
