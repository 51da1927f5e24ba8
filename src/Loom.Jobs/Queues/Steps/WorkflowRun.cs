using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.ExceptionServices;
using AsyncStateTracker = DotNext.Threading.AsyncStateTracker;

namespace Loom.Jobs;

/// <summary>
/// Takes a workflow as far as it can go while one worker holds its job, and then decides whether the job waits, has
/// ended, or goes back to the queue.
/// </summary>
/// <remarks>
/// <para>A workflow may last for days, but occupies a worker only while it has something to do. So each claim first
/// replays the workflow from its journal (<see cref="Replay"/>). It then does the work for the calls that have no
/// result yet (<see cref="StepWork"/>), and suspends the job as soon as the workflow only waits. For a stopped job, it
/// delivers the cancel and runs the undos (<see cref="Undoing"/>). This is one state machine:</para>
/// <code>
///  Replaying ──┬─────────────────────▶ Running ◀──────────────┐
///              │ the job is stopped     ▲  │ the function     │ the failure
///              ▼                        │  ▼ has ended        │ is taken back
///           Stopping ───────────────────┘ Concluding ─────▶ Retrying
///              │      the function gets    │ the job is stopped
///              │      the cancel           ▼
///              └───────────────────────▶ Undoing
///                it was ended by force
/// </code>
/// <para>Each state may also end the claim: the job then waits, is parked, or has ended. The invariants are:</para>
/// <list type="bullet">
/// <item>No new call starts until the replay has made or dropped each recorded call. Otherwise a renamed step would
/// charge twice (rule J12).</item>
/// <item>Whether the job is stopped is fixed for the whole claim. A stop that comes later ends the claim, and so does a
/// failure that the workflow does not catch. The next claim then undoes the job.</item>
/// <item>The cancel is written to the journal before it is delivered, so each replay receives it at the same point
/// (rule J13).</item>
/// <item>A bug in the workflow parks the job, and never undoes or completes it.</item>
/// <item>The run returns only when all work that it has started has ended, or was abandoned.</item>
/// </list>
/// </remarks>
[SuppressMessage("Design", "CA1001", Justification = "Its source of tokens has no timer, and so holds nothing.")]
internal sealed class WorkflowRun
{
    /// <summary>
    /// After this time, a job with a signal that this version cannot read is offered to the workers again.
    /// </summary>
    private static readonly TimeSpan UnreadableSignalPause = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan FullStorePause = TimeSpan.FromSeconds(30);

    private readonly JobContext job;
    private readonly HeldJob held;
    private readonly Func<WorkflowContext, Task> workflow;
    private readonly Journal journal;
    private readonly StepRunner runner;
    private readonly StepWork work;
    private readonly AsyncStateTracker changed = new();
    private readonly CancellationTokenSource stopNow = new();
    private readonly IdleWait idle;
    private Replay replay;

    // Whether the caller's last skip was meant for a clean-up step of the workflow, so that it must not skip an undo
    // too.
    private bool isSkipUsed;

    public WorkflowRun(JobContext job, Func<WorkflowContext, Task> workflow, int version)
    {
        this.job = job;
        this.workflow = workflow;
        held = job.Held;
        replay = held.Worker.Replays.Take(held) ?? new Replay(workflow, version, job, new StepEntries());
        replay.Job = job;
        journal = new Journal(held, replay.Entries, version);
        runner = new StepRunner(job, journal, stopNow.Token);
        work = new StepWork(job, journal, runner);
        idle = new IdleWait(changed, held.Store.Time);
    }

    private enum State
    {
        /// <summary>
        /// Delivers all results in the journal to the workflow, and checks that it makes the recorded calls.
        /// </summary>
        Replaying,

        /// <summary>
        /// The worker runs the workflow's unfinished steps, waits and children, and delivers their results to the
        /// workflow.
        /// </summary>
        Running,

        /// <summary>
        /// The job was stopped. The worker stops its child jobs and waits for them, and then records the cancel in the
        /// job's journal.
        /// </summary>
        Stopping,

        /// <summary>Decides what the workflow's return or exception means for the job.</summary>
        Concluding,

        /// <summary>
        /// A caller has asked to retry the job. The worker withdraws the recorded failure or cancel that has ended it.
        /// </summary>
        Retrying,

        Undoing,
        Ended,
    }

    /// <summary>
    /// The outcome that the worker stores for the job, such as done or suspended. It is null while the workflow runs,
    /// and if it was interrupted.
    /// </summary>
    public RunEnd? End { get; private set; }

    /// <summary>
    /// The exception that has interrupted the worker's work on this workflow, or the failure that the workflow has not
    /// caught. It is null if there is neither.
    /// </summary>
    public Exception? Failure { get; private set; }

    private JobRecord Record => held.Record;

    /// <summary>
    /// Whether the job was already cancelled, past its deadline or failed for good when the worker claimed it, so that
    /// the workflow only cleans up and undoes.
    /// </summary>
    private bool IsStopping => Record.EndsAs is not null;

    /// <summary>
    /// Replays and continues the workflow, and returns when the worker can give up the job. All steps that it has
    /// started have ended by then. It throws <see cref="Failure"/> if there is one.
    /// </summary>
    public async Task RunAsync()
    {
        StepAttempt.Leave();
        held.Changed = () => changed.TryAdvance();
        using CancellationTokenRegistration lost = held.Token.Register(held.Changed);
        try
        {
            for (State state = State.Replaying; state != State.Ended; )
            {
                state = await NextAsync(state).ConfigureAwait(false);
            }
        }
        catch (JournalFullException full)
        {
            RunEnd waiting = RunEnd.Waiting(
                JournalFullException.WaitsFor,
                held.Store.Time.GetUtcNow() + FullStorePause,
                long.MaxValue
            );
            End = waiting.Then((record, _) => record with { Error = full.Message });
        }
        // JobAttempt decides what the exception means for the job.
        catch (Exception exception)
        {
            Failure = exception;
        }

        await DrainAsync().ConfigureAwait(false);
        if (End?.Outcome == RunEnd.Waits && !IsStopping && work.Failure is null)
        {
            held.Worker.Replays.Keep(held, replay);
        }

        if (Failure is not null)
        {
            ExceptionDispatchInfo.Throw(Failure);
        }
    }

    private Task<State> NextAsync(State state) =>
        state switch
        {
            State.Replaying => ReplayAsync(),
            State.Running => RunCallsAsync(),
            State.Stopping => StopAsync(),
            State.Concluding => ConcludeAsync(),
            State.Retrying => RetryAsync(),
            State.Undoing => UndoAsync(),
            _ => throw new UnreachableException(),
        };

    private async Task<State> ReplayAsync()
    {
        await journal.ReadAsync().ConfigureAwait(false);
        if (Record.Termination == JobTermination.WithoutUndo)
        {
            return State.Stopping;
        }

        if (journal.Entries.Version > replay.Version)
        {
            throw WorkflowFaults.NewerVersion(journal.Entries.Version, replay.Version);
        }

        if (!IsStopping && journal.Entries.HasBegunUndo)
        {
            // The job was ended by force in the middle of its undos, and then retried. Some steps may be undone, so it
            // must start from the top.
            return EndWith(RunEnd.Restarted);
        }

        await replay.AdvanceAsync(limit: null).ConfigureAwait(false);
        if (Record.Termination == JobTermination.WithUndo)
        {
            return State.Stopping;
        }

        ThrowIfFaulty();

        // No new call may start before this check, because it could be a recorded call under another name.
        if (replay.FirstMissed() is { } missed)
        {
            throw WorkflowFaults.Departs(
                missed,
                replay.Open.All.FirstOrDefault(call => journal.Entries.Find(call.Key) is null)
            );
        }

        if (replay.CancelledAt is null)
        {
            return IsStopping ? State.Stopping : State.Running;
        }

        return IsStopping ? State.Running : State.Retrying;
    }

    private async Task<State> RunCallsAsync()
    {
        while (true)
        {
            AsyncStateTracker.Token seen = changed.CurrentState;
            work.Collect(replay);
            ThrowIfHalted();
            if (journal.IsStale)
            {
                await journal.ReadAsync().ConfigureAwait(false);
            }

            await replay.AdvanceAsync(journal.FirstWriting).ConfigureAwait(false);
            ThrowIfFaulty();

            // After the cancel, an exception of the workflow is not enough to conclude, because a helper method may
            // still be cleaning up.
            if (
                (replay.Thrown is not null && replay.CancelledAt is null)
                || (replay.IsFinished && replay.Open.Unfinished == 0)
            )
            {
                return State.Concluding;
            }

            job.WorkerStop.ThrowIfCancellationRequested();
            await work.BeginDueAsync(replay).ConfigureAwait(false);
            if (work.IsActive)
            {
                await idle.UntilAsync(seen, replay.Open.NextDue, default).ConfigureAwait(false);
            }
            else if (seen.Equals(changed.CurrentState))
            {
                return EndWith(Suspension());
            }
        }
    }

    private async Task<State> StopAsync()
    {
        await held.Worker.Queue.StopChildrenAsync(held.Id, Record, held.Token).ConfigureAwait(false);
        if (Record.Termination == JobTermination.WithoutUndo)
        {
            return EndWith(RunEnd.Undone(isUndone: false));
        }

        // A workflow that has thrown may have left helper methods behind. They need the cancel too, so that their catch
        // and finally blocks run.
        bool isAwaiting = replay.Thrown is null
            ? replay.Open.Count > 0
            : replay.Open.All.Any(call => TaskWaiters.IsAwaited(call.Task));
        if (Record.Termination == JobTermination.WithUndo || !isAwaiting)
        {
            return Record.Termination == JobTermination.None ? State.Concluding : State.Undoing;
        }

        if (journal.Entries.All.Exists(entry => entry.IsOpenChild))
        {
            return EndWith(RunEnd.Waiting("its children", null, journal.Entries.Revision));
        }

        await journal.WriteCancelAsync().ConfigureAwait(false);
        return State.Running;
    }

    private async Task<State> ConcludeAsync()
    {
        Exception? thrown = replay.CancelledAt is { } at ? replay.Failures.FirstOfCleanUp(at) : null;
        thrown ??= replay.Thrown ?? (IsStopping ? null : IgnoredFailure());
        JobFailedException? failure = StepFailures.FailureIn(thrown);
        StepRecord? failed = failure is null ? null : replay.Failures.EntryOf(failure, replay.Delivered);
        bool isCleanUp = replay.CancelledAt is { } cancel && failed?.After.CompareTo(cancel) >= 0;
        bool isSkipped = isCleanUp && failed!.Round < Record.SkipsUndoBefore;
        bool isRetried =
            failed is { Undo: not JobUndoState.Failed }
            && failed.Round < Record.Revival
            && !replay.TakenBack.Contains(failed.Key);
        if (isRetried && !isSkipped && (isCleanUp || !IsStopping) && !work.IsActive)
        {
            // No recorded call depends on a failure that came after the last call. So those steps get their attempts
            // again too.
            IEnumerable<StepRecord> beside = replay.Failures.UnthrownAfter(journal.Entries.LastAfter ?? default);
            replay.TakenBack.UnionWith(beside.Append(failed!).Select(entry => entry.Key));
            return State.Retrying;
        }

        if (IsStopping)
        {
            await DrainAsync().ConfigureAwait(false);
            isSkipUsed = isSkipped && failed!.Round + 1 == Record.SkipsUndoBefore;
            return isCleanUp && !isSkipped ? EndWith(Undoing.PutAside(failed!)) : State.Undoing;
        }

        if (failure is null && replay.Thrown is { } cancelled)
        {
            return EndWith(
                new RunEnd("cancelled", (record, _) =>
                    record.GivenBack().Stopping(JobState.Cancelled, cancelled.Message)
                )
            );
        }

        if (failure is not null)
        {
            Failure = thrown;
            return EndWith(Failed(thrown!, failed));
        }

        return EndWith(await new WorkflowCompletion(held, replay, work.Mailbox).EndAsync().ConfigureAwait(false));
    }

    /// <summary>
    /// Returns a failure that the workflow has never awaited, or null if there is none. It counts as if the workflow
    /// had thrown it in its last line, so any other exception parks the job.
    /// </summary>
    private JobFailedException? IgnoredFailure() =>
        replay.Failures.FirstIgnored() is { } ignored
            ? StepFailures.FailureIn(ignored) ?? throw WorkflowFaults.Threw(ignored)
            : null;

    private RunEnd Failed(Exception thrown, StepRecord? failed)
    {
        string error = thrown is JobFailedException { InnerException: null } ? thrown.Message : thrown.ToString();

        // A step in a catch block may be a refund, or a second way to succeed. Only a person can tell, so the error
        // names both steps.
        if (failed is not null && replay.Failures.CaughtBefore(failed) is { } caught)
        {
            error =
                $"If the {failed.Subject} was to clean up after the failed {caught.Subject}, that is still to do. {error}";
        }

        return RunEnd.Failed(error, retryAt: null).Then((record, _) => record.CausedBy(thrown));
    }

    /// <summary>
    /// Replays the workflow without the recorded failure or cancel that a retry of the job withdraws, to see whether
    /// the job can continue.
    /// </summary>
    /// <remarks>
    /// That replay must still make all recorded calls. If it does not, the workflow has acted on the failure, for
    /// example with a refund. Continuing would then ship the goods after that refund, so the job starts from the top
    /// instead (rule J13).
    /// </remarks>
    private async Task<State> RetryAsync()
    {
        Replay again = new(workflow, replay.Version, job, journal.Entries)
        {
            TakenBack = IsStopping ? replay.TakenBack : [.. replay.TakenBack, StepRecord.CancelKey],
        };
        await again.AdvanceAsync(limit: null).ConfigureAwait(false);
        if (again.Fault is null && again.FirstMissed() is null)
        {
            replay = again;
            if (!IsStopping)
            {
                await journal.WithdrawCancelAsync().ConfigureAwait(false);
            }

            return State.Running;
        }

        bool owesUndo = journal.Entries.All.Exists(entry => entry.AwaitsUndo || entry.IsOpenChild);
        return IsStopping || owesUndo ? State.Concluding : EndWith(RunEnd.Restarted);
    }

    private async Task<State> UndoAsync()
    {
        End = await new Undoing(job, journal, replay, runner).RunAsync(maySkip: !isSkipUsed).ConfigureAwait(false)
            ?? throw new OperationCanceledException(held.Token);
        return State.Ended;
    }

    /// <summary>
    /// Returns the outcome that suspends the job, and frees its worker, until its next timer, signal or child.
    /// </summary>
    private RunEnd Suspension()
    {
        DateTimeOffset? due = replay.Open.NextDue;
        DateTimeOffset again = held.Store.Time.GetUtcNow() + UnreadableSignalPause;
        string? problem = work.Mailbox.Problem;
        if (problem is not null && (due is null || again < due))
        {
            due = again;
        }

        // While a step waits for its next attempt, its last error is that of the job.
        bool retries = replay.Open.Steps > 0;
        bool awaitsSignal = replay.Open.SignalWaits.Count > 0;

        // A job that waits only for one kind of signal, and has received another, may wait for ever. Its error says so.
        if (awaitsSignal && replay.Open.Unfinished == 0)
        {
            problem ??= work.Mailbox.DescribeUnread();
        }

        RunEnd waiting = RunEnd.Waiting(replay.Open.Describe(), due, journal.Entries.Revision);
        return waiting.Then(
            (record, now) =>
            {
                JobRecord waits = record with { Version = replay.Version };
                if (IsStopping)
                {
                    return waits;
                }

                if (retries && runner.LastError is { } error)
                {
                    return waits.WithStepFailure(error, now);
                }

                if (problem is not null)
                {
                    return waits with { Error = JobRecord.Cut(problem) };
                }

                return retries ? waits : waits with { Error = null };
            }
        );
    }

    private State EndWith(RunEnd end)
    {
        End = end;
        return State.Ended;
    }

    private void ThrowIfHalted()
    {
        if (work.Failure is { } failure)
        {
            ExceptionDispatchInfo.Throw(failure);
        }

        if (held.IsStopped || held.Token.IsCancellationRequested)
        {
            throw new OperationCanceledException(held.Token);
        }
    }

    /// <summary>
    /// Throws if the replay cannot continue, or the workflow has thrown something unexpected. Only a failure and the
    /// cancel say something about the job. Any other exception is a bug, and parks the job until a fix is deployed.
    /// </summary>
    private void ThrowIfFaulty()
    {
        Exception? thrown = replay.Thrown;
        bool isExpected =
            thrown is null
            || StepFailures.FailureIn(thrown) is not null
            || (replay.CancelledAt is not null && thrown is OperationCanceledException)
            || StepFailures.IsCancel(thrown);
        Exception? fault = replay.Fault ?? (isExpected ? null : thrown);
        if (fault is not null)
        {
            bool isKnown = fault is WorkflowFaultException || JobValues.IsForOtherVersion(fault);
            ExceptionDispatchInfo.Throw(isKnown ? fault : WorkflowFaults.Threw(fault));
        }
    }

    /// <summary>
    /// Waits for the workflow's running steps and writes to end. If the job is going to be undone, it first cancels
    /// those steps. If the job was stopped, it also stops its children at once.
    /// </summary>
    private async Task DrainAsync()
    {
        bool isCancelling = false;
        while (true)
        {
            AsyncStateTracker.Token seen = changed.CurrentState;
            work.Collect(replay);
            if (!work.IsActive)
            {
                return;
            }

            if (!isCancelling && (held.IsStopped || StepFailures.FailureIn(replay.Thrown) is not null))
            {
                isCancelling = true;
                held.Cancel(held.Worker.Options.DrainTimeout);
                await stopNow.CancelAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

                // The next claim stops the children again, so we can ignore an error here.
                Task children = held.IsStopped
                    ? held.Worker.Queue.StopChildrenAsync(held.Id, held.Newest, held.Token)
                    : Task.CompletedTask;
                await held.Store.DroppedErrors.AwaitAsync(children, "stop the children of a job").ConfigureAwait(false);
            }

            await idle.UntilAsync(seen, null, default).ConfigureAwait(false);
        }
    }
}
