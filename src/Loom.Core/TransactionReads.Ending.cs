using System.Runtime.ExceptionServices;
using Loom.Core.Transactions;

namespace Loom;

// Tracks the reads, writes and changed objects that are still open, so that a run cannot end with half of its work.
internal sealed partial class TransactionReads
{
    // Completes when all writes that must read first are known.
    private Task planned = Task.CompletedTask;
    private ExceptionDispatchInfo? failedWrite;

    // Completes when the code that awaits those writes has also run, up to its next await.
    private Task resumed = Task.CompletedTask;

    // It is null until a call has to wait, which none does on a local store.
    private volatile OpenReads? open;

    // The thread that runs the function, until the function returns or has to await for the first time.
    private Thread? starter;
    private IdentityMap? objects;

    /// <summary>The objects that the function has read and put. Use it under <see cref="Gate"/>.</summary>
    public IdentityMap Objects => objects ??= new(Writes);

    /// <inheritdoc cref="IdentityMap.Lent"/>
    public Dictionary<object, TrackedValue>? Lent => objects?.Lent;

    /// <summary>The <see cref="Lent"/> of an earlier run of the same call, or null.</summary>
    public Dictionary<object, TrackedValue>? LentEarlier { get; init; }

    /// <summary>
    /// The error for the first thing that the function must not do, such as a direct write, or null. The call fails with
    /// it and is not retried, even if the function has caught it or has not awaited it.
    /// </summary>
    public InvalidOperationException? Misuse { get; private set; }

    /// <summary>Makes the call fail with this error (<see cref="Misuse"/>), and returns the error.</summary>
    public InvalidOperationException Refuse(InvalidOperationException error)
    {
        Misuse ??= error;
        return error;
    }

    /// <summary>Holds the responses to reads back until <see cref="EndFirstTurn"/>. Call it before the function.</summary>
    public void BeginFirstTurn() => starter = Thread.CurrentThread;

    /// <summary>Notes that the function has returned or has reached its first await, so that responses may arrive.</summary>
    public void EndFirstTurn()
    {
        lock (Gate)
        {
            starter = null;
            open?.EndTurn();
        }
    }

    /// <summary>
    /// Waits for the transaction's writes that are still reading what they replace, and then allows no further read or
    /// write. It throws if a write has failed, a read is still under way, or an object was changed and not put.
    /// </summary>
    public async ValueTask FinishAsync()
    {
        while (true)
        {
            if (open is { } turns)
            {
                await turns.BeginCheckAsync();
            }

            if (TryEnd() is not { } writing)
            {
                break;
            }

            await writing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        failedWrite?.Throw();
        if (!MustRepeat && objects?.FindLostChange() is { } lost)
        {
            throw Refuse(lost);
        }
    }

    /// <inheritdoc cref="IdentityMap.Put"/>
    public void NotePut(KeyRange key, TrackedValue value, int position)
    {
        if (
            value.MutableObject is { } own
            && LentEarlier?.Remove(own, out TrackedValue? before) == true
            && before.FindChange() is not null
        )
        {
            throw Refuse(TransactionErrors.ChangedByEarlierRun(key));
        }

        Objects.Put(key, value, position);
    }

    /// <summary>Returns the result of a call for which the function waits. The commit fails while it is under way.</summary>
    public ValueTask<T> WatchAsync<T>(ValueTask<T> read) => read.IsCompleted ? read : AwaitOpenAsync(read);

    public void End()
    {
        lock (Gate)
        {
            hasEnded = true;
        }
    }

    public void ThrowIfEnded()
    {
        if (hasEnded)
        {
            throw TransactionErrors.Ended();
        }
    }

    /// <summary>
    /// Adds a write to the transaction that <paramref name="plan"/> can build only after a read, such as an update. The
    /// write takes its position among the writes now, and later reads wait for it. If it fails, the whole transaction
    /// fails, because the transaction's function may not await it.
    /// </summary>
    public ValueTask<T> PlanAsync<T>(Func<ReadPosition, ValueTask<(Operation Write, T Result)>> plan)
    {
        lock (Gate)
        {
            // On a local store the write is planned synchronously, because a synchronous read may follow and cannot
            // wait for it.
            ReadPosition at = Begin(store) with { IsSynchronous = store is ILoomLocalStore, IsForWrite = true };
            Writes.Reserve();
            ValueTask<T> filling = FillAsync(at, plan);
            if (filling.IsCompletedSuccessfully)
            {
                return filling;
            }

            Task<T> task = filling.AsTask();
            planned = planned.IsCompleted ? task : Task.WhenAll(planned, task);
            TaskCompletionSource<T> result = new();
            Task resuming = ResumeAsync(task, result);
            resumed = resumed.IsCompleted ? resuming : Task.WhenAll(resumed, resuming);
            return new(result.Task);
        }
    }

    /// <summary>Waits until the writes before a position are known, and throws if a write has failed.</summary>
    public async ValueTask WaitForWritesAsync(ReadPosition at)
    {
        OpenReads? waiting = at.Planned.IsCompleted || at.IsForWrite ? null : BeginWait();
        await at.Planned.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (waiting is not null)
        {
            await waiting.EndAsync();
        }

        failedWrite?.Throw();
    }

    /// <summary>
    /// Passes the result of a write on, which runs the code that awaits it. The commit waits for this too, because in a
    /// helper that was not awaited, that code may make the second half of the writes.
    /// </summary>
    private async Task ResumeAsync<T>(Task<T> write, TaskCompletionSource<T> result)
    {
        if (!write.IsCompleted)
        {
            OpenReads turns = Open();
            await ((Task)write).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await turns.TakeTurnAsync();
        }

        result.SetFromTask(write);

        // The commit throws this error, so it is observed even if the function does not await the write.
        _ = result.Task.Exception;
    }

    private OpenReads Open()
    {
        lock (Gate)
        {
            return open ??= new OpenReads(starter);
        }
    }

    private OpenReads BeginWait()
    {
        OpenReads waiting = Open();
        waiting.Begin();
        return waiting;
    }

    private async ValueTask<T> AwaitOpenAsync<T>(ValueTask<T> read)
    {
        OpenReads waiting = BeginWait();
        try
        {
            return await read.ConfigureAwait(false);
        }
        finally
        {
            await waiting.EndAsync();
        }
    }

    /// <summary>
    /// Closes the transaction for reads and writes, and returns null. If a write is still reading what it replaces, it
    /// instead returns the task to wait for.
    /// </summary>
    private Task? TryEnd()
    {
        lock (Gate)
        {
            if (open is { Any: true } && !MustRepeat)
            {
                throw Refuse(TransactionErrors.ReadNotAwaited());
            }

            hasEnded |= resumed.IsCompleted;
            return hasEnded ? null : resumed;
        }
    }

    private async ValueTask<T> FillAsync<T>(
        ReadPosition at,
        Func<ReadPosition, ValueTask<(Operation Write, T Result)>> plan
    )
    {
        try
        {
            (Operation write, T result) = await plan(at).ConfigureAwait(false);
            lock (Gate)
            {
                at.Writes.Fill(at.Count, write);
            }

            return result;
        }
        catch (Exception exception)
        {
            Interlocked.CompareExchange(ref failedWrite, ExceptionDispatchInfo.Capture(exception), null);
            throw;
        }
    }
}
