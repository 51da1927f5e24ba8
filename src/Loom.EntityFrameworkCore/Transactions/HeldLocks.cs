using System.Diagnostics;
using System.Security.Cryptography;
using Loom.EntityFrameworkCore.Model;
using Loom.EntityFrameworkCore.Storage;
using Loom.EntityFrameworkCore.Tables;
using Loom.EntityFrameworkCore.Writes;

namespace Loom.EntityFrameworkCore.Transactions;

/// <summary>The locks of one transaction. They make writers wait as on PostgreSQL. No commit relies on them for its safety.</summary>
/// <remarks>
/// One write puts the transaction into the queues of all rows that a statement needs, so locks that nobody holds cost one
/// commit. While it waits for a row, it leaves the queues of the later ones. So transactions that write their rows in the
/// same order never deadlock.
/// </remarks>
internal sealed class HeldLocks(LoomDatabase database)
{
    /// <summary>A statement with more locks passes no gates, because few such statements run at a time.</summary>
    private const int MaxGates = 16;

    /// <summary>How long a wait lasts before the first search for a deadlock, as in PostgreSQL. Each later pause is twice as long.</summary>
    private static readonly TimeSpan DeadlockTimeout = TimeSpan.FromSeconds(1);

    /// <summary>How long a rollback waits until its locks are gone. Without a quorum it must still return.</summary>
    private static readonly TimeSpan ReleaseTimeout = TimeSpan.FromSeconds(2);

    private readonly string owner = RandomNumberGenerator.GetHexString(16, lowercase: true);
    private readonly OrderedDictionary<RowLock, long> held = [];
    private LockLease? lease;

    /// <summary>An application that abandons a transaction must not keep its rows locked for ever.</summary>
    ~HeldLocks()
    {
        if (lease is not null)
        {
            _ = Task.Run(() => ReleaseAsync(0));
        }
    }

    /// <summary>The number of locks so far, which a savepoint keeps.</summary>
    public int Count => held.Count;

    /// <summary>Returns those of a statement's locks that the transaction must still take, with one lock for many rows of a table.</summary>
    public List<(RowLock Lock, Table Table)> Missing(IEnumerable<(RowLock Lock, Table Table)> needed)
    {
        List<(RowLock Lock, Table Table)> missing =
        [
            .. needed.Where(one => !Holds(one.Lock)).DistinctBy(one => one.Lock),
        ];
        HashSet<string> crowded =
        [
            .. missing
                .Select(one => one.Lock)
                .Concat(missing.Count == 0 ? [] : held.Keys)
                .CountBy(one => one.Space)
                .Where(one => one.Value > ReadLog.MaxSingleRows)
                .Select(one => one.Key),
        ];
        return
        [
            .. missing
                .Where(one => !one.Lock.IsClaim || !crowded.Contains(one.Lock.Space))
                .Select(one =>
                    crowded.Contains(one.Lock.Space) ? (one.Lock with { Id = RowLock.Whole }, one.Table) : one
                )
                .DistinctBy(one => one.Item1),
        ];
    }

    /// <summary>Takes locks in their order. When it returns, this replica has all writes that were acknowledged before.</summary>
    /// <exception cref="LoomDbException">The wait has timed out or is part of a deadlock. Some locks may be taken.</exception>
    public async Task AcquireAsync(List<(RowLock Lock, Table Table)> wanted, CommandLimits limits)
    {
        long startedAt = Stopwatch.GetTimestamp();
        RowGates gates = RowGates.Of(database);
        List<(RowLock Lock, bool HasPlace)> approached = [];
        try
        {
            foreach ((RowLock row, Table table) in wanted.Count > MaxGates ? [] : wanted)
            {
                SemaphoreSlim places = gates.Approach(row)
                    ?? throw Unavailable(
                        table,
                        $"{RowGates.MaxWaiters} transactions wait for one row of {table}. Nothing was applied. Try again later."
                    );
                approached.Add((row, false));
                approached[^1] = (
                    row,
                    await RowGates.PassAsync(places, () => NextPause(table), limits.Token).ConfigureAwait(false)
                );
            }

            await QueueAsync(wanted, startedAt, limits).ConfigureAwait(false);
        }
        finally
        {
            approached.ForEach(one => gates.Leave(one.Lock, one.HasPlace));
        }

        // If others wait for this transaction, it skips the gate, because the search for deadlocks sees only the queues.
        TimeSpan? NextPause(Table table) =>
            IsAwaited()
                ? null
                : TimeSpan.FromTicks(Math.Min(DeadlockTimeout.Ticks, TimeLeft(table, startedAt, limits).Ticks));
    }

    /// <summary>Waits for the transactions that lock a row now, and does not keep its lock.</summary>
    /// <returns>Whether there were any.</returns>
    public async Task<bool> WaitForWritersAsync(TableRow row, CommandLimits limits)
    {
        RowLock wanted = RowLock.OnRow(row);
        if (Holds(wanted) || !Look(RowLockEntry.RangesOf(database, [wanted]), out _).Overlapping(wanted).Any())
        {
            return false;
        }

        int before = held.Count;
        await AcquireAsync([(wanted, row.Table)], limits).ConfigureAwait(false);
        await ReleaseAsync(before).ConfigureAwait(false);
        return true;
    }

    /// <summary>Returns the deletes with which a commit releases all locks.</summary>
    public IEnumerable<Operation> ReleaseWrites() => held.Keys.Select(DeleteOf);

    /// <summary>Notes that a commit has applied <see cref="ReleaseWrites"/>.</summary>
    public void NoteReleased()
    {
        held.Clear();
        ReturnLease();
    }

    /// <summary>Releases the locks that were taken after the first <paramref name="count"/>. It never throws.</summary>
    public async Task ReleaseAsync(int count)
    {
        Operation[] deletes = [.. held.Keys.Skip(count).Select(DeleteOf)];
        while (held.Count > count)
        {
            held.RemoveAt(held.Count - 1);
        }

        if (deletes.Length > 0)
        {
            try
            {
                Core.Transactions.TransactionReads.Enter(null);
                await database
                    .Store.TransactAsync(new([], deletes, []))
                    .WaitAsync(ReleaseTimeout)
                    .ConfigureAwait(false);
            }
            catch (Exception error) when (error is LoomException or TimeoutException or ObjectDisposedException)
            {
                lease?.Retire();
            }
        }

        if (count == 0)
        {
            ReturnLease();
        }
    }

    private static LoomDbException Unavailable(Table table, string message) =>
        new(LoomSqlStates.LockNotAvailable, message) { TableName = table.ToString() };

    private static TimeSpan TimeLeft(Table table, long startedAt, CommandLimits limits) =>
        limits.Timeout - Stopwatch.GetElapsedTime(startedAt) is { Ticks: > 0 } left
            ? left
            : throw Unavailable(
                table,
                $"Another transaction has kept a row of {table} locked until this command's timeout. Nothing was applied. Try again. If both are of one request, use one context for them, or commit the first."
            );

    private bool IsAwaited()
    {
        LockTable others = Look(RowLockEntry.RangesOf(database, held.Keys), out _);
        return held.Keys.Any(own => others.Overlapping(own).Any(other => other.Owner != owner));
    }

    private async Task QueueAsync(List<(RowLock Lock, Table Table)> wanted, long startedAt, CommandLimits limits)
    {
        for (int next = 0; next < wanted.Count; )
        {
            int first = held.Count;
            RowLock[] batch = [.. wanted.Skip(next).Select(one => one.Lock)];
            await EnterAsync(batch[..CountThroughFirstWait(batch, long.MaxValue)], limits.Token).ConfigureAwait(false);
            long revision = held.GetAt(first).Value;
            int kept = CountThroughFirstWait(batch[..(held.Count - first)], revision);
            await ReleaseAsync(first + kept).ConfigureAwait(false);
            next += kept;
            await WaitAsync(new(batch[kept - 1], owner, revision), wanted[next - 1].Table, startedAt, limits)
                .ConfigureAwait(false);
        }
    }

    private bool Holds(RowLock wanted) =>
        held.ContainsKey(wanted) || held.ContainsKey(wanted with { Id = RowLock.Whole });

    private Operation DeleteOf(RowLock one) =>
        new DeleteOperation(KeyRange.Single(new RowLockEntry(one, owner, 0).KeyIn(database)));

    private void ReturnLease()
    {
        lease?.Return();
        lease = null;
    }

    /// <summary>Returns how many of these locks there are up to and including the first for which an entry would wait.</summary>
    private int CountThroughFirstWait(RowLock[] locks, long revision)
    {
        if (locks.Length == 1)
        {
            return 1;
        }

        LockTable table = Look(RowLockEntry.RangesOf(database, locks), out _);
        int waits = Array.FindIndex(locks, one => table.Before(new(one, owner, revision)).Any());
        return waits < 0 ? locks.Length : waits + 1;
    }

    /// <summary>Reads the entries of other transactions from the replica, and adds this one's own.</summary>
    private LockTable Look(IEnumerable<KeyRange> ranges, out Revision revision)
    {
        Revision now = revision = database.LocalRevision;
        List<RowLockEntry> others = RowLockEntry.Read(ranges, query =>
            database.Store.Range(query with { Revision = now })
        );
        others.RemoveAll(one => one.Owner == owner);
        return new(
            others.Count == 0 ? [] : [.. others, .. held.Select(one => new RowLockEntry(one.Key, owner, one.Value))]
        );
    }

    /// <summary>Joins the queues. If the lease has expired, it takes another, and the commit checks the rows of the lost locks.</summary>
    private async Task EnterAsync(RowLock[] locks, CancellationToken ct)
    {
        const int MaxLeases = 3;
        for (int leases = 1; ; leases++)
        {
            lease ??= LockLease.Rent(database.Store);
            try
            {
                LeaseId id = await lease.IdAsync(ct).ConfigureAwait(false);
                Operation[] puts = Array.ConvertAll(locks, Operation (one) =>
                    new PutOperation(new RowLockEntry(one, owner, 0).KeyIn(database), default) { Lease = id }
                );
                TransactionResult result = await database
                    .Store.TransactAsync(new([], puts, []), null, ct)
                    .ConfigureAwait(false);
                Array.ForEach(locks, one => held[one] = result.Revision.Number);
                return;
            }
            catch (Exception error)
            {
                // The entries may still arrive, and only the end of their lease is sure to come after that.
                lease.Retire();
                bool hasExpired = error is LoomException { Code: LoomErrorCode.LeaseNotFound };
                if (hasExpired && leases < MaxLeases)
                {
                    ReturnLease();
                }
                else if (hasExpired || error is LoomException { Outcome: WriteOutcome.Unknown })
                {
                    throw new LoomDbException(
                        LoomSqlStates.CannotConnectNow,
                        "The cluster has not granted the locks of a write in time. Nothing was applied. Try again.",
                        error
                    );
                }
                else
                {
                    throw;
                }
            }
        }
    }

    private async Task WaitAsync(RowLockEntry entry, Table table, long startedAt, CommandLimits limits)
    {
        TimeSpan untilSearch = DeadlockTimeout;
        while (
            Look(RowLockEntry.RangesOf(database, [entry.Lock]), out Revision seen).Before(entry).ToList()
                is [_, ..] before
        )
        {
            TimeSpan left = TimeLeft(table, startedAt, limits);
            using CancellationTokenSource pause = CancellationTokenSource.CreateLinkedTokenSource(limits.Token);
            pause.CancelAfter(untilSearch < left ? untilSearch : left);
            try
            {
                // The youngest leaves last, so each release wakes only the next in line.
                _ = await LockQueue
                    .DeletionAsync(database.Store, before.MaxBy(one => one.Revision).KeyIn(database), seen, pause.Token)
                    .ConfigureAwait(false);
            }
            catch (OperationCanceledException) when (!limits.Token.IsCancellationRequested)
            {
                // A transaction that holds nothing else keeps nobody waiting who was there before it.
                untilSearch *= 2;
                if (held.Count > 1 && Look([RowLockEntry.AllOf(database)], out _).ClosesCycle(owner))
                {
                    throw new LoomDbException(
                        LoomSqlStates.DeadlockDetected,
                        $"This transaction waits for a row of {table}, whose holder waits for this one. Nothing was applied. Run the whole transaction again. To avoid that, write rows in the same order everywhere."
                    )
                    {
                        TableName = table.ToString(),
                    };
                }
            }
        }
    }
}
