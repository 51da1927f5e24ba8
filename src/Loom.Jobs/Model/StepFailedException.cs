namespace Loom.Jobs;

/// <summary>
/// A signal has not come in time, or a step or a child that may fail has failed. Each run of the handler gets it at the
/// same place. If the handler does not catch it, the job has failed for good.
/// </summary>
/// <param name="stepName">The name that the handler has given.</param>
/// <param name="message">What has happened.</param>
public sealed class StepFailedException(string stepName, string message) : Exception(message)
{
    /// <summary>The name of the step, the signal or the child.</summary>
    public string StepName => stepName;
}
