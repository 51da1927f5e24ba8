using System.Collections.Concurrent;
using Loom.Raft;
using Loom.Store.Commands;
using Loom.Store.Mvcc;

namespace Loom.Store.Apply;

/// <summary>
/// Keys for which a caller loses again and again (X5). A caller near the leader always has the newer value, so a far one
/// would never win. Each member sees the losses in the log. It then holds its own callers of that key back, until the
/// loser has won. This is no part of the state, and no outcome depends on it.
/// </summary>
internal sealed class ContendedKeys
{
    /// <summary>A loser tries again after a round trip. One that is silent for so long has left.</summary>
    private const int ReservedMilliseconds = 1000;

    /// <summary>Beyond this, further losers get no help.</summary>
    private const int MaxKeys = 1024;

    private const int MaxKeysOfOne = 16;
    private const int MaxReservedReads = 8;

    // The applier alone changes it.
    private readonly ConcurrentDictionary<ReadOnlyMemory<byte>, Reservation> keys = new(1, 0, KeyEquality.Instance);
    private volatile ReservedReads[] reads = [];
    private long lastEnds;

    /// <summary>The applier: a transaction with <see cref="Transaction.Losses"/> was decided.</summary>
    /// <param name="transaction">The transaction.</param>
    /// <param name="outcome">What became of it.</param>
    /// <param name="mayWrite">Whether its caller may write a range.</param>
    public void Note(Transaction transaction, in Outcome outcome, Func<KeyRange, bool> mayWrite)
    {
        // Any other refusal may be one for a missing right.
        bool hasLost = outcome is { Code: 0, Branch: 0 } or { Code: (int)LoomErrorCode.Conflict };
        if (!hasLost && outcome.Code != 0)
        {
            return;
        }

        long now = Environment.TickCount64;
        foreach ((ReadOnlyMemory<byte> key, Reservation old) in keys)
        {
            _ = old.Ends <= now && keys.TryRemove(key, out _);
        }

        if (transaction.Losses >= ReservedReads.LeastLosses)
        {
            NoteReads(transaction, hasLost, mayWrite, now);
        }

        foreach (KeyRange written in transaction.Written().Where(range => range.IsSingle).Take(MaxKeysOfOne))
        {
            Reservation? old = keys.GetValueOrDefault(written.Start);
            if (old?.Losses > transaction.Losses)
            {
                continue;
            }

            if (!hasLost)
            {
                _ = keys.TryRemove(written.Start, out _) && old!.Won.TrySetResult();
            }
            else if (old is not null || keys.Count < MaxKeys)
            {
                TaskCompletionSource won = old?.Won ?? new(TaskCreationOptions.RunContinuationsAsynchronously);
                keys[written.Start.ToArray()] = new(transaction.Losses, now + ReservedMilliseconds, won);
                Volatile.Write(ref lastEnds, Math.Max(lastEnds, now + ReservedMilliseconds));
            }
        }
    }

    /// <summary>Any thread calls this before it proposes a write. The write goes on afterwards, however the task has ended.</summary>
    /// <returns>
    /// Null if the write may go at once. If it compares or puts a key of a caller with more losses, a task that ends when
    /// that caller has won, and after a second at most. For what a long transaction has read, it may be five.
    /// </returns>
    public Task? Yield(Command command, CancellationToken cancellationToken)
    {
        long now = Environment.TickCount64;
        if (now >= Volatile.Read(ref lastEnds))
        {
            return null;
        }

        Transaction? write =
            command is PutCommand put ? new Transaction([], [put.Put], [])
            : command is DeleteCommand delete ? new Transaction([], [delete.Delete], [])
            : (command as TransactionCommand)?.Transaction;
        return write is not null && (FindReads(write, now) ?? Find(write, write.Losses, now)) is { } other
            ? other.Won.Task.WaitAsync(TimeSpan.FromMilliseconds(other.Ends - now), cancellationToken)
            : null;
    }

    private void NoteReads(Transaction transaction, bool hasLost, Func<KeyRange, bool> mayWrite, long now)
    {
        List<ReservedReads> next = [.. reads.Where(one => one.Ends > now)];
        ReservedReads? before = next.Find(one => one.IsContinuedBy(transaction));
        next.RemoveAll(one => one == before);
        if (!hasLost)
        {
            before?.Won.TrySetResult();
        }
        else if (next.Count < MaxReservedReads)
        {
            TaskCompletionSource won = before?.Won ?? new(TaskCreationOptions.RunContinuationsAsynchronously);
            next.Add(new ReservedReads(transaction, mayWrite, now) { Won = won });
            Volatile.Write(ref lastEnds, Math.Max(lastEnds, next[^1].Ends));
        }

        reads = [.. next];
    }

    private Reservation? FindReads(Transaction write, long now) =>
        Array.Find(reads, one =>
            one.Losses > write.Losses && one.Ends > now && write.Written().Exists(one.IsDisturbedBy)
        )
            is { } other
            ? new(other.Losses, other.Ends, other.Won)
            : null;

    private Reservation? Find(Transaction transaction, int losses, long now) =>
        transaction
            .Compares.Where(compare => compare is { Target: CompareTarget.Mod, Operator: CompareOperator.Equal })
            .Select(compare => compare.Range.Start)
            .Concat(transaction.Success.OfType<PutOperation>().Select(put => put.Key))
            .Select(keys.GetValueOrDefault)
            .Concat(
                transaction.Success.OfType<NestedOperation>().Select(nested => Find(nested.Transaction, losses, now))
            )
            .FirstOrDefault(other => other?.Losses > losses && other.Ends > now);

    private sealed record Reservation(int Losses, long Ends, TaskCompletionSource Won);
}
