using System.Data.Common;
using Loom.EntityFrameworkCore.Storage;
using Loom.EntityFrameworkCore.Transactions;
using Loom.TestSupport;
using Microsoft.EntityFrameworkCore;
using Npgsql;

namespace Loom.EntityFrameworkCore.Tests.Differential;

/// <summary>Plays an interleaving in one database. It starts a statement only when all others have ended or wait for a lock.</summary>
internal abstract class Stage(DbContextOptions options) : IAsyncDisposable
{
    private readonly Dictionary<Move, Task<string>> running = [];

    protected Accounts[] Callers { get; } =
    [.. Enumerable.Range(0, Interleaving.MaxCallers).Select(_ => new Accounts(options))];

    protected Accounts Observer { get; } = new(options);

    public virtual Task OpenAsync() => Observer.Database.EnsureCreatedAsync();

    /// <param name="play">The interleaving.</param>
    /// <param name="order">Its statements, in the order in which they are tried.</param>
    public async Task<History> PlayAsync(Interleaving play, IEnumerable<Move> order)
    {
        await Observer.All.ExecuteDeleteAsync();
        Observer.ChangeTracker.Clear();
        Observer.AddRange(play.Rows.Select(row => row with { }));
        await Observer.SaveChangesAsync();
        foreach ((int caller, _) in play.InTransaction.Index().Where(one => one.Item))
        {
            await Callers[caller].Database.BeginTransactionAsync(play.Level);
        }

        List<Move> rest = [.. order];
        List<Event> events = [];
        while (rest.Count > 0)
        {
            Move[] ready =
            [
                .. rest.DistinctBy(one => one.Caller)
                    .Where(one => running.Keys.All(other => other.Caller != one.Caller)),
            ];
            Move next = Array.Find(ready, MayStart) ?? ready[0];
            rest.Remove(next);
            running[next] = RunAsync(next);
            await SettleAsync();
            if (!running[next].IsCompleted)
            {
                events.Add(new(next, Event.Waits));
            }

            // This statement has woken the others, and of those only one that has ended its transaction can have woken more.
            List<Event> ended = [];
            foreach ((Move move, Task<string> task) in running.Where(one => one.Value.IsCompleted).ToList())
            {
                ended.Add(new(move, await task));
                running.Remove(move);
            }

            events.AddRange(
                ended.OrderBy(one =>
                    (one.Move != next, !one.IsError, play.InTransaction[one.Move.Caller], one.Move.Number)
                )
            );
            rest.RemoveAll(move =>
                play.InTransaction[move.Caller] && ended.Exists(one => one.IsError && one.Move.Caller == move.Caller)
            );
        }

        return new(events, string.Join(' ', await Observer.All.AsNoTracking().OrderBy(one => one.Id).ToListAsync()));
    }

    public async ValueTask DisposeAsync()
    {
        foreach (Accounts db in Callers.Append(Observer))
        {
            await db.DisposeAsync();
        }
    }

    /// <summary>Returns whether each of these callers waits for a lock, and none is in a deadlock.</summary>
    protected abstract Task<bool> AllWaitAsync(int[] callers);

    protected Task StatementOf(int caller) => running.Single(one => one.Key.Caller == caller).Value;

    protected virtual bool MayStart(Move move) => true;

    protected virtual string? OutcomeOf(Exception error) => Shown.Error(error);

    private async Task SettleAsync()
    {
        // Most statements do not wait, and end sooner than a look at the locks.
        Task all = Task.WhenAll(running.Values);
        await all.WaitAsync(TimeSpan.FromMilliseconds(5)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await Wait.UntilAsync(async () =>
        {
            int[] before = Unfinished();
            return await AllWaitAsync(before) && Unfinished().Length == before.Length;
        });

        int[] Unfinished() => [.. running.Where(one => !one.Value.IsCompleted).Select(one => one.Key.Caller)];
    }

    /// <summary>After an error it rolls back, as an application would.</summary>
    private async Task<string> RunAsync(Move move)
    {
        Accounts db = Callers[move.Caller];
        try
        {
            return await move.RunAsync(db);
        }
        catch (Exception error) when (OutcomeOf(error) is { } outcome)
        {
            await (db.Database.CurrentTransaction?.DisposeAsync() ?? default);
            return outcome;
        }
    }
}

internal sealed class LoomStage(LoomStore store)
    : Stage(new DbContextOptionsBuilder().UseLoom(store, loom => loom.CommandTimeout(0)).Options)
{
    /// <summary>Returns whether so many transactions wait for a lock, and none is in a deadlock.</summary>
    public static bool HasWaiters(LoomStore store, int count)
    {
        LoomDatabase database = LoomDatabase.Of(store, LoomDatabase.DefaultName);
        List<RowLockEntry> entries = RowLockEntry.Read([RowLockEntry.AllOf(database)], query => store.Range(query));
        LockTable locks = new(entries);
        string[] waiters =
        [
            .. entries.Where(entry => locks.Before(entry).Any()).Select(entry => entry.Owner).Distinct(),
        ];
        return waiters.Length == count && !waiters.Any(locks.ClosesCycle);
    }

    protected override Task<bool> AllWaitAsync(int[] callers) => Task.FromResult(HasWaiters(store, callers.Length));
}

/// <summary>
/// PostgreSQL gives up the transaction of a deadlock whose timer fires first. So that a seed always has the same outcome,
/// that timer is off, and this class cancels the one that came last, as Loom does.
/// </summary>
internal sealed class PostgresStage(PostgresServer server)
    : Stage(new DbContextOptionsBuilder().UseNpgsql(server.ConnectionString).Options)
{
    public static readonly string[] Settings = ["deadlock_timeout=1h", "enable_seqscan=off", "enable_bitmapscan=off"];

    private readonly List<int> processes = [];
    private Dictionary<int, int[]> blockers = [];

    public override async Task OpenAsync()
    {
        await base.OpenAsync();
        foreach (Accounts db in Callers.Append(Observer))
        {
            await db.Database.OpenConnectionAsync();
            processes.Add(((NpgsqlConnection)db.Database.GetDbConnection()).ProcessID);
        }
    }

    /// <summary>Two waiters for one holder would race when it ends. So while some wait, only their holders write.</summary>
    protected override bool MayStart(Move move) =>
        blockers.Count == 0
        || move.Reads
        || move.Ends
        || blockers.Values.Any(holders => holders.Contains(processes[move.Caller]));

    protected override string? OutcomeOf(Exception error) =>
        base.OutcomeOf(error)
            ?.Replace(LoomSqlStates.QueryCanceled, LoomSqlStates.DeadlockDetected, StringComparison.Ordinal);

    protected override async Task<bool> AllWaitAsync(int[] callers)
    {
        blockers = [];
        if (callers.Length == 0)
        {
            return true;
        }

        List<int> latestFirst = [];
        await using DbCommand look = Observer.Database.GetDbConnection().CreateCommand();
        look.CommandText =
            "SELECT pid, pg_blocking_pids(pid) FROM pg_locks WHERE NOT granted AND waitstart IS NOT NULL ORDER BY waitstart DESC";
        await using (DbDataReader reader = await look.ExecuteReaderAsync())
        {
            while (await reader.ReadAsync())
            {
                latestFirst.Add(reader.GetInt32(0));
                blockers[reader.GetInt32(0)] = reader.GetFieldValue<int[]>(1);
            }
        }

        if (!callers.All(caller => blockers.GetValueOrDefault(processes[caller]) is [_, ..]))
        {
            return false;
        }

        int victim = latestFirst.Find(process => Reaches(process, process, Interleaving.MaxCallers));
        if (victim == 0)
        {
            return true;
        }

        await Observer.Database.ExecuteSqlAsync($"SELECT pg_cancel_backend({victim})");
        await StatementOf(processes.IndexOf(victim));
        return false;
    }

    private bool Reaches(int from, int to, int steps) =>
        steps > 0 && blockers.GetValueOrDefault(from, []).Any(holder => holder == to || Reaches(holder, to, steps - 1));
}
