namespace Loom.Jobs;

/// <summary>
/// Creates the exceptions for bugs in a workflow's own code, which park its job. Each message says how to fix the bug.
/// </summary>
internal static class WorkflowFaults
{
    public static WorkflowFaultException ForeignAwait() =>
        new(
            "The workflow awaits something that is no call of its job, or calls its job from another thread. Move I/O, Task.Run and Parallel.ForEachAsync into job.StepAsync, use job.DelayAsync in place of Task.Delay and WaitAsync, and leave out ConfigureAwait(false) and Task.WhenEach."
        );

    public static WorkflowFaultException Blocked(TimeSpan time) =>
        new(
            $"The workflow has blocked its thread for {time.TotalSeconds} s. Await each call in place of .Result or .Wait(), and move long work into job.StepAsync."
        );

    public static WorkflowFaultException NameUsedTwice(string name) =>
        new(
            $"The workflow has used the name '{name}' twice. Each step, wait and child needs its own. In a loop, put the number into the name."
        );

    public static WorkflowFaultException Departs(StepRecord missed, StepCall? instead) =>
        new(
            $"An earlier run has recorded the {missed.Subject}, and this run "
                + (instead is null ? "does not come to it. " : $"asks for the {instead.Subject} in its place. ")
                + "If that was the clean-up after a bug which is fixed now, the job must not go on: end it with TerminateAsync. "
                + "If a branch or a name rests on a time, a random number or a record, read that in a step. "
                + $"If this version has dropped it, call job.DropStep(\"{missed.Name}\"). "
                + "If it has added a call, raise its [JobVersion] and put the call under job.IsVersionAtLeast."
        );

    public static WorkflowFaultException NewerVersion(int stored, int own) =>
        new(
            $"Version {stored} of the workflow has run this job, and this worker has version {own}. Deploy version {stored} or a later one."
        );

    public static WorkflowFaultException PassedOver(Exception failure) =>
        new(
            $"A task has failed, and the workflow has gone on without awaiting it. Await the winner of Task.WhenAny, and catch StepFailedException to go on. {(failure is JobFailedException ? failure.Message : failure)}"
        );

    public static WorkflowFaultException TooManyCalls(int calls, int mebibytes) =>
        new(
            $"The workflow has made {calls} calls, or stored {mebibytes} MiB of results. Call job.ContinueAsNewAsync before that, or divide the work among children."
        );

    public static WorkflowFaultException NotStored(string subject, string why) => new($"{subject} {why}");

    public static WorkflowFaultException StartingSignalUnread(string kind) =>
        new(
            $"The signal {kind} has started this job, and the workflow has returned without reading any signal. Await job.WaitForSignalAsync for it."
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
