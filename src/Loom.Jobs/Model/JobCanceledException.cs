namespace Loom.Jobs;

/// <summary>
/// The job was cancelled, or has passed its deadline. Each call that a workflow awaits at that moment throws it. Your
/// <c>catch</c> and <c>finally</c> blocks may then take further steps to clean up.
/// </summary>
/// <remarks>
/// A cancel is final. Even if the workflow catches this and returns, the job is undone and does not count as done. A
/// workflow may also throw it, to cancel its own job.
/// </remarks>
/// <param name="message">Why the job stops.</param>
public sealed class JobCanceledException(string message) : OperationCanceledException(message);
