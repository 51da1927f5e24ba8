namespace Loom.Jobs;

/// <summary>
/// Creates the exceptions for bugs in a workflow's own code, which park its job. Each message says how to fix the bug.
/// </summary>
internal static class WorkflowFaults
{
    public const string CancelNotReceived =
        "The workflow has not received the cancel, so its catch and finally blocks have not run. It awaits something that is no call of its job. Use job.OnSignal and job.WaitUntilAsync in place of a TaskCompletionSource.";

    /// <summary>Returns whether an exception has this type, or the workflow has wrapped one of this type in it.</summary>
    public static bool Has<TException>(Exception? exception) =>
        exception is not null && (exception is TException || Has<TException>(exception.InnerException));

    /// <summary>Returns the exception that parks a job whose workflow has thrown this one.</summary>
    public static Exception Of(Exception thrown) =>
        thrown is WorkflowFaultException || JobValues.IsForOtherVersion(thrown) ? thrown : Threw(thrown);

    public static WorkflowFaultException ForeignAwait() =>
        new(
            "The workflow awaits something that is no call of its job, or calls its job from another thread. Move I/O, Task.Run and Parallel.ForEachAsync into job.StepAsync, use job.DelayAsync in place of Task.Delay and WaitAsync, use job.WaitUntilAsync in place of a TaskCompletionSource, and leave out ConfigureAwait(false). If its branches share a task or a SemaphoreSlim, compile its project without runtime-async."
        );

    public static WorkflowFaultException Blocked(TimeSpan time) =>
        new(
            $"The workflow has blocked its thread for {time.TotalSeconds} s. Await each call in place of .Result or .Wait(), and move long work into job.StepAsync."
        );

    public static WorkflowFaultException NameUsedTwice(string name) =>
        new(
            $"The workflow has used the name '{name}' twice. Each step, wait and child needs its own. In a loop, put the number into the name."
        );

    public static WorkflowFaultException Departs(StepRecord missed, StepCall? instead)
    {
        string what = instead is null
            ? "does not come to it. "
            : $"asks for the {instead.Subject} in its place. If you have renamed it, restore the name '{missed.Name}', because under a new name it would run a second time. ";
        string ifRemoved = missed.AwaitsUndo
            ? "If this version has removed it, put it back with its undo under !job.IsVersionAtLeast. "
            : $"If this version has removed it, and no other call does its work, call job.DropStep(\"{missed.Name}\"). ";
        return new(
            $"An earlier run has recorded the {missed.Subject}, and this run {what}"
                + "If that was a clean-up, after a failure that was retried or a bug that is fixed now, the job must not go on: end it with TerminateAsync. "
                + "If a branch or a name rests on a time, a random number or a record, read that in a step. "
                + ifRemoved
                + "If it has added a call, raise its [JobVersion] and put the call under job.IsVersionAtLeast."
        );
    }

    public static WorkflowFaultException NewerVersion(int stored, int own) =>
        new(
            $"This job has taken a path that version {stored} of the workflow has added, and this worker has version {own}. Deploy version {stored} or a later one."
        );

    public static WorkflowFaultException UnreadableSignal(SignalRecord signal, UnreadableJobException cause) =>
        new(
            $"The workflow cannot read {signal.Label} for {signal.Address}, so its wait neither goes on nor times out. "
                + "If the signal is wrong, send the right one, and then drop this one with DropSignalAsync or loom jobs drop-signal. "
                + $"The right one counts only if it is sent before the wait's timeout. {cause.Message}"
        );

    public static WorkflowFaultException CallInStep(string step) =>
        new(
            $"The step '{step}' cannot take a step, wait or end its job. Nothing was written. Move the call into the workflow, or call a child."
        );

    public static WorkflowFaultException CallInCallback(string name) =>
        new(
            $"A handler of a signal or a condition has called '{name}', and cannot await it. Only set a variable there, await job.WaitUntilAsync for it, and make the call after that."
        );

    public static WorkflowFaultException CallAfterCancel(string name, string reason) =>
        new(
            $"The call '{name}' was refused, because it came after a cancel: {reason} If it cleans up, put it into job.CleanUpAsync. Otherwise let the JobCanceledException pass, and use job.FanOutAsync in place of a semaphore."
        );

    public static WorkflowFaultException HandlerThrew(string kind, Exception thrown) =>
        new(
            $"The handler of the signal {kind} has thrown. Fix it. To fail the job, set a variable there, and throw in the workflow. {thrown}",
            thrown
        );

    public static WorkflowFaultException CancelOfOtherBranch(Exception cancel) =>
        new(
            $"The workflow awaits a task of a branch that was stopped: {cancel.Message} Make that call again, under another name."
        );

    public static WorkflowFaultException LeftBehind(StepCall call) =>
        new(
            $"The stopped branch with the {call.Subject} still awaits a task that was started outside of it, so it cannot clean up. Start that task inside the branch, or await it before the workflow returns."
        );

    public static WorkflowFaultException TwoReceivers(string kind) =>
        new(
            $"The signal {kind} has a handler and a second receiver, and only one could get it. Dispose of the result of job.OnSignal first, or use job.WaitUntilAsync for what the handler sets."
        );

    public static WorkflowFaultException TwoWaits(SignalAddress address) =>
        new(
            $"Two waits for the signal {address} are open at once, so each could get the signal that is meant for the other. Give each its own key with job.WaitForSignalAsync<T>(timeout, key), and send with new SignalOptions {{ Key = key }}. If any signal will do for either, await one wait after the other."
        );

    public static WorkflowFaultException ContinuesInBranch() =>
        new(
            "The workflow calls job.ContinueAsNewAsync in a race, a fan-out or a clean-up. Call it after that has ended."
        );

    public static WorkflowFaultException TooManyCalls(int calls, int mebibytes) =>
        new(
            $"The workflow has made {calls} calls, or stored {mebibytes} MiB of results. Call job.ContinueAsNewAsync before that, or divide the work among children."
        );

    public static WorkflowFaultException NotStored(string subject, string why) => new($"{subject} {why}");

    public static WorkflowFaultException StartingSignalUnread(SignalAddress address) =>
        new(
            $"The signal {address} has started this job, and the workflow has returned without reading any signal. Await job.WaitForSignalAsync with that type and key, or job.WaitUntilAsync for what its handler sets."
        );

    public static WorkflowFaultException NoWorkflow() =>
        new(
            "The job has steps, and its handler has returned without running a workflow. Deploy an IWorkflow for its kind, and let each middleware call the next."
        );

    public static WorkflowFaultException Threw(Exception exception) =>
        new(
            $"The workflow has thrown outside of a step. Fix it, or throw JobFailedException to fail the job. {exception}",
            exception
        );
}

/// <summary>
/// A bug in a workflow's own code. It parks the job: nothing is undone, and a fixed version continues the job.
/// </summary>
internal sealed class WorkflowFaultException(string message, Exception? inner = null)
    : InvalidOperationException(message, inner);
