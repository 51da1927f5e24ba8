using System.Runtime.ExceptionServices;

namespace Loom.Core.Transactions;

// Tracks the reads, writes and changed objects that are still open, so that a run cannot end with half of its work.
internal sealed partial class TransactionReads
{
    // Completes when all writes that must read first are known.
    private Task planned = Task.CompletedTask;
    private ExceptionDispatchInfo? failedWrite;

    // Completes when each read and write that had to wait has its response, and the code that awaits it has run up to its
    // next await. On a local store none has to wait.
    private Task resumed = Task.CompletedTask;

    // The number of reads that are waiting for their response.
    private int openReads;

    // Whether the function has returned while a read was waiting.
    private bool hasLeftRead;
    private IdentityMap? objects;
    private WritePrefetch? prefetch;
    private volatile bool isRolledBack;

    /// <summary>Whether the function has discarded its writes. The commit then only checks its reads.</summary>
    public bool IsRolledBack => isRolledBack;

    /// <summary>The objects that the function has read and put. Use it under <see cref="Gate"/>.</summary>
    public IdentityMap Objects => objects ??= new(Writes);

    /// <inheritdoc cref="IdentityMap.HoldsMemory"/>
    public bool HoldsMemory => objects?.HoldsMemory == true;

    /// <inheritdoc cref="IdentityMap.Lent"/>
    public Dictionary<object, TrackedValue>? Lent => objects?.Lent;

    /// <summary>The <see cref="Lent"/> of an earlier run of the same call, or null.</summary>
    public Dictionary<object, TrackedValue>? LentEarlier { get; init; }

    /// <summary>
    /// Whether a test store discards this run, whatever it does (<see cref="ITransactionFaults"/>). Such a run is no sign
    /// of contention.
    /// </summary>
    public bool IsRehearsal { get; init; }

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

    /// <summary>
    /// Waits for the transaction's writes that are still reading what they replace, and then allows no further read or
    /// write. It throws if a write has failed. If the function has written, it also throws if a read is still under way,
    /// or if an object was changed and not put.
    /// </summary>
    public async ValueTask FinishAsync()
    {
        while (TryEnd() is { } running)
        {
            await running.WaitAsync(ct).ConfigureAwait(false);
        }

        // A write that was still reading has failed because of the rollback, and no write matters any more.
        if (isRolledBack)
        {
            return;
        }

        failedWrite?.Throw();
        if (Writes.Count > 0 && !MustRepeat && objects?.FindLostChange() is { } lost)
        {
            throw Refuse(lost);
        }
    }

    /// <summary>Fails the transaction if the function has already put another object under this key.</summary>
    public void RequireNoOtherPut(KeyRange key, TrackedValue value)
    {
        if (Objects.HasOtherPut(key, value))
        {
            throw Refuse(TransactionErrors.SecondPut(key));
        }
    }

    /// <inheritdoc cref="IdentityMap.Put"/>
    public void NotePut(KeyRange key, TrackedValue value, int position)
    {
        // If an update had to wait for its read, the function may have put the key meanwhile. That was a second put.
        if (position < Writes.Count && Objects.HasPutAfter(key, position))
        {
            RequireNoOtherPut(key, value);
        }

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

    /// <summary>Returns the result of a call for which the function waits, and counts it as an open read until then.</summary>
    public ValueTask<T> WatchAsync<T>(ValueTask<T> read) =>
        read.IsCompleted ? read : FollowAsync(read.AsTask(), isRead: true);

    public void End()
    {
        lock (Gate)
        {
            hasEnded = true;
            objects?.Dispose();
        }
    }

    /// <summary>Discards the function's writes, and allows no further read or write. Call it under <see cref="Gate"/>.</summary>
    public void RollBack()
    {
        if (hasEnded)
        {
            throw TransactionErrors.Ended();
        }

        isRolledBack = true;
    }

    public void ThrowIfEnded()
    {
        if (hasEnded)
        {
            throw TransactionErrors.Ended();
        }

        // A read would see the discarded writes, and a write would be lost with them.
        if (isRolledBack)
        {
            throw TransactionErrors.RolledBack();
        }
    }

    /// <summary>
    /// Adds a write to the transaction that <paramref name="plan"/> can build only after a read, such as an update. The
    /// write takes its position among the writes now, and later reads wait for it. If it fails, the whole transaction
    /// fails, because the transaction's function may not await it.
    /// </summary>
    /// <param name="plan">Reads, and builds the write.</param>
    /// <param name="keys">Returns the single keys that it will probably read (<see cref="WritePrefetch"/>).</param>
    public ValueTask<T> PlanAsync<T>(
        Func<ReadPosition, ValueTask<(Operation Write, T Result)>> plan,
        Func<IEnumerable<byte[]>>? keys = null
    )
    {
        lock (Gate)
        {
            // On a local store the write is planned synchronously, because a synchronous read may follow and cannot
            // wait for it.
            ReadPosition at = Begin(store) with
            {
                IsSynchronous = store is ILoomLocalStore,
                WritePlace = Writes.Count,
            };
            if (keys is not null && !at.IsSynchronous)
            {
                (prefetch ??= new(this)).Announce(Writes.Count, keys);
            }

            Writes.Reserve();
            ValueTask<T> filling = FillAsync(at, plan);
            if (filling.IsCompletedSuccessfully)
            {
                return filling;
            }

            Task<T> task = filling.AsTask();
            planned = planned.IsCompleted ? task : Task.WhenAll(planned, task);
            return FollowAsync(task, isRead: false);
        }
    }

    /// <summary>Waits until the writes before a position are known, and throws if a write has failed.</summary>
    public async ValueTask WaitForWritesAsync(ReadPosition at)
    {
        if (!at.Planned.IsCompleted)
        {
            Task<bool> waiting = WhenEndedAsync(at.Planned);
            await (at.IsForWrite ? waiting : FollowAsync(waiting, isRead: true).AsTask()).ConfigureAwait(false);
        }

        failedWrite?.Throw();

        static async Task<bool> WhenEndedAsync(Task writes)
        {
            await writes.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return true;
        }
    }

    /// <summary>
    /// Returns the result of a read or write that has to wait. The commit waits for the code that awaits this result,
    /// because in a helper that was not awaited, that code may make the second half of the writes.
    /// </summary>
    private ValueTask<T> FollowAsync<T>(Task<T> call, bool isRead)
    {
        TaskCompletionSource<T> result = new();
        lock (Gate)
        {
            openReads += isRead ? 1 : 0;
            Task resuming = ResumeAsync(call, result, isRead);
            resumed = resumed.IsCompleted ? resuming : Task.WhenAll(resumed, resuming);
        }

        return new(result.Task);
    }

    /// <summary>Passes the result of a call on, which runs the code that awaits it. The task never fails.</summary>
    private async Task ResumeAsync<T>(Task<T> call, TaskCompletionSource<T> result, bool isRead)
    {
        await ((Task)call).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        lock (Gate)
        {
            openReads -= isRead ? 1 : 0;
        }

        result.SetFromTask(call);

        // The commit throws the error of a write, so it is observed even if the function does not await the write.
        _ = result.Task.Exception;
    }

    /// <summary>
    /// Closes the transaction for reads and writes, and returns null. If a call is still waiting, or the code behind it
    /// is running, it instead returns the task to wait for.
    /// </summary>
    /// <remarks>
    /// A function without writes may leave a read behind, for example if it starts two and returns after the first. But
    /// that read may also belong to a forgotten helper which writes next, so the commit waits to see.
    /// </remarks>
    private Task? TryEnd()
    {
        lock (Gate)
        {
            hasLeftRead |= openReads > 0;
            if (hasLeftRead && Writes.Count > 0 && !MustRepeat && !isRolledBack)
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
