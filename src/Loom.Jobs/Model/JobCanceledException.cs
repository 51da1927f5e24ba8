namespace Loom.Jobs;

/// <summary>
/// The job was cancelled or has passed its deadline, or a race or a fan-out has stopped this branch of its workflow.
/// Each open call throws it, and so does each later one. To take further steps in a <c>catch</c> or <c>finally</c>
/// block, use <see cref="WorkflowContext.CleanUpAsync"/>.
/// </summary>
/// <remarks>
/// A cancel is final. Even if the workflow catches this and returns, the job is undone and does not count as done. A
/// workflow may also throw it, to cancel its own job.
/// </remarks>
/// <param name="message">Why the job stops.</param>
public sealed class JobCanceledException(string message) : OperationCanceledException(message);
