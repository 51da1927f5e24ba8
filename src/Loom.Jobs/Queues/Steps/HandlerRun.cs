using System.Diagnostics;
using System.Runtime.ExceptionServices;
using Loom.Store.Locks;

namespace Loom.Jobs;

/// <summary>
/// One run of a handler, from its first line. A handler without steps is only awaited. With steps, a loop brings their
/// ends to the handler, until it has returned or only waits. Safe from any thread.
/// </summary>
/// <param name="held">The claim.</param>
/// <param name="stop">The worker stops, so no further step begins.</param>
internal sealed class HandlerRun(HeldJob held, CancellationToken stop)
{
    private static readonly TimeSpan ShortestLinger = TimeSpan.FromMilliseconds(50);

    // Tells the handler's code from that of a middleware.
    private static readonly AsyncLocal<HandlerRun?> Current = new();

    private readonly Lock gate = new();
    private TaskCompletionSource? firstCall;
    private volatile StepCalls? calls;
    private volatile bool isDriving;
    private bool wasDriven;
    private long closedAt;
    private int lateCalls;

    public HeldJob Held => held;

    public CancellationToken Stop => stop;

    public StepCalls Calls => calls!;

    public Journal Journal { get; private set; } = null!;

    /// <summary>How the claim ends, whatever the handler does. Null: that is up to the handler.</summary>
    public RunEnd? End { get; private set; }

    /// <summary>Why the run was cut short, if it has no <see cref="End"/>.</summary>
    public Exception? Failure { get; private set; }

    public bool HasUndo => calls is not null && Journal.Entries.All.Exists(entry => entry.AwaitsUndo);

    public bool IsHalted =>
        End is not null || Failure is not null || held.Token.IsCancellationRequested || held.IsStopped || held.HasEnded;

    /// <summary>Returns when the handler has, or when the job waits. The steps that it has begun have ended then.</summary>
    public async Task DriveAsync(Func<Task> handler)
    {
        if (calls is null || !wasDriven)
        {
            (Current.Value, wasDriven, isDriving) = (this, true, true);
            try
            {
                await (
                    held.Record.EndsAs is null ? ForwardAsync(handler) : new Undoing(Open(), handler).RunAsync()
                ).ConfigureAwait(false);
            }
            finally
            {
                isDriving = false;
            }
        }

        if (Failure is not null)
        {
            ExceptionDispatchInfo.Throw(Failure);
        }
    }

    /// <summary>A middleware may skip the handler, or swallow its exception. The job's children and undos still count.</summary>
    public Task FinishAsync() =>
        calls is null && (wasDriven || !(held.Record.HasSteps || held.Record.EndsAs is not null))
            ? Task.CompletedTask
            : DriveAsync(static () => Task.CompletedTask);

    /// <summary>Starts the handler. Its exception, also one before its first await, is that of the task.</summary>
    public static async Task StartAsync(Func<Task> handler) => await handler().ConfigureAwait(false);

    public void Follow(Task handler) =>
        _ = handler.ContinueWith(
            _ => Calls.Wake() || NoteLate(),
            CancellationToken.None,
            TaskContinuationOptions.ExecuteSynchronously,
            TaskScheduler.Default
        );

    /// <summary>No further step begins, and no further end reaches the handler. The first reason stands.</summary>
    public void Halt(RunEnd? end, Exception? failure = null)
    {
        lock (gate)
        {
            (End, Failure) = End is null && Failure is null ? (end, failure) : (End, Failure);
        }

        _ = Calls.Wake();
    }

    /// <summary>For a fault that no retry mends. The job is not undone, so it can go on with a mended handler.</summary>
    public RunEnd Mistake(string error) => new("dead", (job, now) =>
        {
            // A job must not end before its children, whose data lies within its own. This runs when no write is under way.
            bool waits =
                job.EndsAs is null && calls is not null && Journal.Entries.All.Exists(entry => entry.IsOpenChild);
            string undo = waits || HasUndo ? ", or cancel it to undo its steps" : "";
            string advice = $"{error} Nothing was undone. Mend the cause and retry the job{undo}.";
            return waits
                ? job.Suspended("its children", null) with
                {
                    Error = JobRecord.Cut(advice),
                }
                : RunEnd.PutAside(advice, HasUndo).Change(job, now);
        });

    public void HaltForMistake(string error) => Halt(Mistake(error));

    /// <summary>For an exception of Loom's own work for the job.</summary>
    public void HaltFor(Exception exception)
    {
        if (exception is LoomException { Code: LoomErrorCode.Corruption })
        {
            Halt(RunEnd.PutAside(exception.Message, hasUndo: false));
        }
        else
        {
            Halt(null, exception);
        }
    }

    /// <summary>Ends the run, unless something has happened since. A call that comes later finds the end set.</summary>
    public bool TryClose(DotNext.Threading.AsyncStateTracker.Token seen, RunEnd? suspension)
    {
        lock (gate)
        {
            bool isClosed = Calls.TryClose(seen);
            (End, closedAt) = (End ?? (isClosed ? suspension : null), Stopwatch.GetTimestamp());
            return isClosed;
        }
    }

    public void Add(StepCall call)
    {
        StepWork.RequireOutside(this);
        bool? isNew = OpenForHandler().Add(call);
        if (isNew == false)
        {
            HaltForMistake(
                $"The handler has used the name '{call.Name}' twice. Each step, wait and child needs its own."
            );
        }

        _ = isNew is null && NoteLate();
    }

    /// <summary>A write of the handler's own. The job does not leave its worker meanwhile.</summary>
    /// <param name="write">It is not called if the job has left.</param>
    /// <param name="isCompletion">Null: the write does not end the claim.</param>
    public async Task WriteAsync(Func<Task> write, bool? isCompletion)
    {
        bool hasSteps = calls is not null || held.Record.HasSteps || held.Record.EndsAs is not null;
        if (!hasSteps || Current.Value != this)
        {
            // The caller is a middleware. It may fail a job whose handler does not run, but not complete one that is half done.
            bool isOpen = isDriving || End is not null || (isCompletion == true && (!wasDriven || Failure is not null));
            if (hasSteps && isOpen && isCompletion is not null)
            {
                throw new InvalidOperationException(
                    $"Only its handler can end the job {held.Id}, because it has steps. Nothing was written."
                );
            }

            await write().ConfigureAwait(false);
            return;
        }

        TaskCompletionSource turn = new();
        bool? mayGo =
            isCompletion is { } completes ? Open().Calls.AddEnding(turn, completes)
            : Open().Calls.Begin() ? true
            : null;
        if (mayGo == false)
        {
            throw new InvalidOperationException($"Another call ends the job {held.Id}. Nothing was written.");
        }

        _ = mayGo is null && NoteLate();
        await (mayGo is null || isCompletion is not null ? turn.Task : Task.CompletedTask).ConfigureAwait(false);
        try
        {
            await write().ConfigureAwait(false);
        }
        finally
        {
            Calls.Finish(null);
        }
    }

    private async Task ForwardAsync(Func<Task> handler)
    {
        Task running = StartAsync(handler);
        if (!held.Record.HasSteps && !running.IsCompleted)
        {
            lock (gate)
            {
                firstCall = calls is null ? new(TaskCreationOptions.RunContinuationsAsynchronously) : null;
            }

            await (firstCall is null ? Task.CompletedTask : Task.WhenAny(running, firstCall.Task)).ConfigureAwait(
                false
            );
        }

        await (
            calls is null && !held.Record.HasSteps ? running : new StepLoop(Open(), running).RunAsync()
        ).ConfigureAwait(false);
    }

    private StepCalls OpenForHandler() =>
        held.HasEnded && isDriving
            ? throw new InvalidOperationException($"The job {held.Id} has ended, so it takes no further step.")
        : isDriving || (calls is not null && Current.Value == this) ? Open().Calls
        : throw new InvalidOperationException(
            $"Only the handler of the job {held.Id} can take steps, and only until it returns."
        );

    private HandlerRun Open()
    {
        lock (gate)
        {
            if (calls is null)
            {
                Journal = new Journal(held);
                calls = new StepCalls(Journal.Entries);
                held.Changed = () => Calls.Wake();
                _ = held.Token.UnsafeRegister(static own => ((StepCalls)own!).Wake(), calls);
                firstCall?.SetResult();
            }
        }

        return this;
    }

    /// <summary>
    /// The handler seemed to wait, but a branch of it was awaiting something that is no step. The job runs again, and
    /// then stays in its worker for longer. So that branch is not starved (J12).
    /// </summary>
    private bool NoteLate()
    {
        lock (gate)
        {
            if (End?.Outcome != RunEnd.Waits || lateCalls++ > 0)
            {
                return false;
            }
        }

        TimeSpan needed = 2 * ((held.Record.Linger ?? default) + Stopwatch.GetElapsedTime(closedAt));
        _ = WakeAsync(needed > ShortestLinger ? needed : ShortestLinger);
        return true;
    }

    private async Task WakeAsync(TimeSpan linger)
    {
        JobRecord? Woken(JobRecord job) =>
            job.IsOpen && job.Nonce == held.Record.Nonce
                ? job.Woken(held.Store.Time.GetUtcNow()) with
                {
                    Linger = linger,
                }
                : null;
        try
        {
            await Retries
                .RunAsync(() => new ValueTask<bool>(held.Worker.Queue.ChangeAsync(held.Id, Woken, default)), default)
                .ConfigureAwait(false);
        }
        catch (Exception exception) when (exception is LoomException or ObjectDisposedException)
        {
            held.Worker.Log.JobEndNotSaved(held.Id, held.Keys.Queue, exception.Message);
        }
    }
}
