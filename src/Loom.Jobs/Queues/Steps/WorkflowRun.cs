using System.Diagnostics;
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
///  Replaying ──┬─────────────────────▶ Running
///              │ the job is stopped     ▲  │ the function
///              ▼                        │  ▼ has ended
///           Stopping ───────────────────┘ Concluding
///              │      the function gets    │ the job is stopped
///              │      the cancel           ▼
///              └───────────────────────▶ Undoing
///                it was ended by force
/// </code>
/// <para>Each state may also end the claim: the job then waits, is parked, or has ended. After a retry, a run ends as
/// soon as it has withdrawn the old failure (<see cref="RetryPlan"/>), and the next claim goes on. The invariants
/// are:</para>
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
internal sealed partial class WorkflowRun
{
    private static readonly TimeSpan FullStorePause = TimeSpan.FromSeconds(30);

    private readonly JobContext job;
    private readonly HeldJob held;
    private readonly Func<WorkflowContext, Task> workflow;
    private readonly Journal journal;
    private readonly StepRunner runner;
    private readonly AsyncStateTracker changed = new();
    private readonly RunningCalls running;
    private readonly IdleWait idle;
    private readonly StepWork work;
    private readonly Replay replay;

    public WorkflowRun(JobContext job, Func<WorkflowContext, Task> workflow, int version)
    {
        this.job = job;
        this.workflow = workflow;
        held = job.Held;
        ReplayedJob replayed = ReplayedJob.Of(job);
        replay = held.Worker.Replays.Take(held) ?? new Replay(workflow, version, replayed, new StepEntries());
        replay.Job = replayed;
        journal = new Journal(held, replay.Entries, version);
        runner = new StepRunner(job, journal);
        running = new RunningCalls(held, journal);
        work = new StepWork(job, journal, runner, running);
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
            // A job that is ended by force is undone even if its workflow blocks, so ReplayAsync watches that one.
            Replay? Watched() => Record.Termination == JobTermination.None ? replay : null;
            if (!await BlockedWorkflow.WatchAsync(Task.Run(RunStatesAsync), Watched).ConfigureAwait(false))
            {
                Failure = replay.Fault;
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
        catch (UnknownOutcomeException unknown)
        {
            End = RunEnd.InDoubt(unknown.StepKey, unknown.Message);
        }
        // JobAttempt decides what the exception means for the job.
        catch (Exception exception)
        {
            Failure = exception;
        }

        await DrainAsync().ConfigureAwait(false);
        if (End?.Outcome == RunEnd.Waits && !IsStopping && running.Failure is null && !MayWithdrawFailure())
        {
            held.Worker.Replays.Keep(held, replay);
        }

        ThrowIfAny(Failure);
    }

    private async Task RunStatesAsync()
    {
        for (State state = State.Replaying; state != State.Ended; )
        {
            state = await NextAsync(state).ConfigureAwait(false);
        }
    }

    private static void ThrowIfAny(Exception? exception)
    {
        if (exception is not null)
        {
            ExceptionDispatchInfo.Throw(exception);
        }
    }

    private Task<State> NextAsync(State state) =>
        state switch
        {
            State.Replaying => ReplayAsync(),
            State.Running => RunCallsAsync(),
            State.Stopping => StopAsync(),
            State.Concluding => ConcludeAsync(),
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

        ThrowIfAny(replay.Outdated());
        if (!IsStopping && journal.Entries.Undone is { } undone)
        {
            // The record has not refused this retry, because the job is a child or was ended by force.
            return EndWith(RefusedRetry(RetryPlan.WhyUndone(undone), isUndone: true));
        }

        if (Record.Termination == JobTermination.WithUndo)
        {
            await AdvanceDespiteBugsAsync(replay).ConfigureAwait(false);
            return State.Stopping;
        }

        // No new call may start before these checks, because it could be a recorded call under another name.
        replay.Advance(limit: null, IsStopping ? null : work);
        ThrowIfAny(replay.Fault ?? replay.Departure());
        if (replay.CancelledAt is not null && !IsStopping)
        {
            return await WithdrawCancelAsync().ConfigureAwait(false);
        }

        bool isFirstRun = journal.Entries.Count == 0 && Record.Suspects is null && !IsStopping;
        return isFirstRun ? State.Running : await SettleEarlierRunsAsync().ConfigureAwait(false);
    }

    /// <summary>
    /// Deals with what earlier claims have left in the journal without an end, before any new work starts.
    /// </summary>
    private async Task<State> SettleEarlierRunsAsync()
    {
        StepsInDoubt doubts = new(held, journal, replay);
        if (doubts.Find() is { } step)
        {
            return await doubts.ResolveAsync(step).ConfigureAwait(false) is { } parked
                ? EndWith(parked)
                : State.Replaying;
        }

        await doubts.RecordAsBegunAsync().ConfigureAwait(false);
        await journal
            .WriteAllAsync([.. replay.StaleBookkeeping.Select(stale => stale.Withdrawn())])
            .ConfigureAwait(false);
        return IsStopping && replay.CancelledAt is null ? State.Stopping : State.Running;
    }

    private async Task<State> RunCallsAsync()
    {
        while (true)
        {
            AsyncStateTracker.Token seen = changed.CurrentState;
            running.Collect(replay);
            ThrowIfHalted();
            if (IsReplayDue())
            {
                return EndWith(RunEnd.GivenBack);
            }

            if (journal.IsStale)
            {
                await journal.ReadAsync().ConfigureAwait(false);
            }

            replay.Advance(journal.FirstWriting, IsStopping ? null : work);
            ThrowIfAny(replay.Fault);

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
            if (running.IsActive)
            {
                await idle.UntilAsync(seen, replay.Open.NextDue, default).ConfigureAwait(false);
            }
            else if (seen.Equals(changed.CurrentState))
            {
                if (replay.Open.Problems.Any())
                {
                    return await ReportProblemAsync().ConfigureAwait(false);
                }

                if (!await ShortWait.TryAsync(job, replay.Open, idle, seen).ConfigureAwait(false))
                {
                    return EndWith(Suspension());
                }
            }
        }
    }

    /// <summary>
    /// Returns whether a test store wants the workflow to start over under a new claim. That waits for parallel steps, so
    /// that none runs twice. A job whose step awaits a retry is suspended instead, which shows the step's error.
    /// </summary>
    private bool IsReplayDue() =>
        runner.HasRecordedAttempt
        && !running.IsActive
        && replay.Fault is null
        && held.Store.Time is IWorkerFaults { ReplaysAfterEachStep: true }
        && (runner.LastError is null || !journal.Entries.All.Exists(AwaitsRetry));

    private static bool AwaitsRetry(StepRecord entry) => entry is { Kind: JobStepKind.Step, DueAt: not null };

    private async Task<State> ConcludeAsync()
    {
        if (IsStopping)
        {
            await DrainAsync().ConfigureAwait(false);
            return State.Undoing;
        }

        if (replay.Thrown is not { } thrown)
        {
            if (replay.Branches.LeftBehind is { } call)
            {
                throw WorkflowFaults.LeftBehind(call);
            }

            RunEnd end = await new WorkflowCompletion(held, replay, work.Mailbox).EndAsync().ConfigureAwait(false);
            int minVersion = VersionAnswers.NewestYes(journal.Entries.VersionAnswers.Text);
            return EndWith(end.Then((record, _) => record with { MinVersion = minVersion }));
        }

        if (!WorkflowFaults.Has<JobFailedException>(thrown))
        {
            return EndWith(
                new RunEnd("cancelled", (record, _) => record.GivenBack().Stopping(JobState.Cancelled, thrown.Message))
            );
        }

        if (
            IsRetried(replay.EntryOf(thrown, replay.Branches.Root), Record.Revival)
            && RetryPlan.OfJob(replay).Allows(Record)
        )
        {
            return await WithdrawAsync(RetryPlan.OfJob, Record.Revival).ConfigureAwait(false);
        }

        Failure = thrown;
        string error = thrown is JobFailedException { InnerException: null } ? thrown.Message : thrown.ToString();
        return EndWith(RunEnd.Failed(error, retryAt: null).Then((record, _) => record.CausedBy(thrown)));
    }

    /// <summary>
    /// Returns the outcome that suspends the job, and frees its worker, until its next timer, signal or child.
    /// </summary>
    private RunEnd Suspension()
    {
        // While a step waits for its next attempt, its last error is that of the job.
        bool retries = replay.Open.Steps > 0;
        bool awaitsSignal = replay.Open.SignalWaits.Count > 0;

        // A job that waits only for one signal, and has received another, may wait for ever. Its error says so.
        string? problem =
            awaitsSignal && (replay.Open.Unfinished == 0 || work.Mailbox.HasForgottenKey(replay.Open.SignalWaits))
                ? work.Mailbox.DescribeUnread()
                : null;

        RunEnd waiting = RunEnd.Waiting(
            replay.Open.Describe(),
            replay.Open.NextDue,
            journal.Entries.Revision,
            replay.Open.NextChildDeadline
        );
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
        ThrowIfAny(running.Failure);
        if (held.IsStopped || held.Token.IsCancellationRequested)
        {
            throw new OperationCanceledException(held.Token);
        }
    }
}
