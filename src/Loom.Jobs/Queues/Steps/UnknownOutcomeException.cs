namespace Loom.Jobs;

/// <summary>
/// Ends the run of a workflow because the only attempt of a step has timed out, or could not commit its writes. The
/// step's entry stays as it was when the attempt began, and the job is parked as after the death of its worker (rule J17).
/// </summary>
internal sealed class UnknownOutcomeException(StepCall step, string what, Exception cause)
    : Exception($"The only attempt of the {step.Subject} {what}: {cause.Message}", cause)
{
    public string StepKey => step.Key;

    /// <summary>
    /// Returns whether an exception says that the other system has not answered in time, and so may still have acted.
    /// <c>HttpClient</c> reports that as a cancellation. With a <see cref="JobFailedException"/>, the application has
    /// declared that the work has failed.
    /// </summary>
    public static bool IsTimeout(Exception? exception) =>
        !WorkflowFaults.Has<JobFailedException>(exception)
        && (
            WorkflowFaults.Has<TimeoutException>(exception) || WorkflowFaults.Has<OperationCanceledException>(exception)
        );
}
