namespace Loom.Jobs;

/// <summary>
/// A failure that no retry would fix. Throw it in a step to end that step's attempts. Throw it in a handler to fail the
/// job for good, which undoes the steps of a workflow.
/// </summary>
/// <param name="message">The reason. Its first 2,000 characters are stored.</param>
/// <param name="innerException">The cause, if there is one.</param>
public class JobFailedException(string message, Exception? innerException = null) : Exception(message, innerException);
