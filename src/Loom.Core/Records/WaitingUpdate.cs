using System.Diagnostics;
using Loom.Store.Transactions;

namespace Loom.Store.Records;

/// <summary>A caller in an <see cref="UpdateQueue"/>.</summary>
internal sealed class WaitingUpdate(CommitLoop loop, Func<Reader, ValueTask<Operation>> update)
{
    private readonly long began = Stopwatch.GetTimestamp();
    private readonly ExecutionContext? context = ExecutionContext.Capture();
    private readonly TaskCompletionSource ended = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public CommitLoop Loop => loop;

    public Task Ended => ended.Task;

    public bool HasEnded => ended.Task.IsCompleted;

    /// <summary>Of its timeout.</summary>
    public TimeSpan Left => TimeSpan.FromTicks(Math.Max(0, (loop.Timeout - Stopwatch.GetElapsedTime(began)).Ticks));

    public bool IsSpent => Left == TimeSpan.Zero;

    /// <summary>What its last run has thrown.</summary>
    public Exception? Error { get; set; }

    /// <summary>Only the first end counts.</summary>
    public void End(Exception? error) => _ = error is null ? ended.TrySetResult() : ended.TrySetException(error);

    /// <summary>The work sees this caller's culture, trace and other ambient values, and those of no other caller.</summary>
    public ValueTask InContextAsync(Func<ValueTask> work)
    {
        if (context is null)
        {
            using (ExecutionContext.IsFlowSuppressed() ? default(AsyncFlowControl?) : ExecutionContext.SuppressFlow())
            {
                return new(Task.Run(() => work().AsTask()));
            }
        }

        Task started = null!;
        ExecutionContext.Run(context, _ => started = work().AsTask(), null);
        return new(started);
    }

    /// <summary>Runs its function on the value that the transaction has so far. An error is this caller's alone.</summary>
    public async ValueTask AddToAsync(LoomTransaction t)
    {
        TransactionReads.Enter(t.Reads);
        (Operation? write, Error) = (null, null);
        try
        {
            write = await update(t.Reader).ConfigureAwait(false);
        }
        catch (Exception error)
        {
            Error = error;
        }

        Error = t.Reads.TriedToWrite ? TransactionErrors.WritesDirectly() : Error;
        t.Reads.TriedToWrite = false;
        if (Error is null)
        {
            t.Fold(write!);
        }
    }
}
