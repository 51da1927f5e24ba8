namespace Loom.Jobs;

/// <summary>
/// A step or a child has failed for good, or no signal has come in time. Each replay of the workflow gets it at the
/// same place. If the workflow does not catch it, the job is undone, and ends as dead.
/// </summary>
/// <param name="stepName">The name that the workflow has given.</param>
/// <param name="message">What has happened.</param>
public sealed class StepFailedException(string stepName, string message) : JobFailedException(message)
{
    /// <summary>
    /// The name of the step or the child. That of a wait for a signal is as in <see cref="JobStep.Name"/>.
    /// </summary>
    public string StepName => stepName;

    /// <summary>The key of the failed call in its job's journal, or null if the application has made this exception.</summary>
    internal string? Key { get; init; }

    /// <inheritdoc cref="StepRecord.Causes"/>
    internal string? Causes { get; init; }

    /// <summary>
    /// Tells why the call has failed. The step's own exception is not stored, so <see cref="Exception.InnerException"/>
    /// is always null. A wait that has timed out is caused by <see cref="TimeoutException"/>.
    /// </summary>
    /// <typeparam name="TException">
    /// A type that the last attempt may have thrown. Its base types and inner exceptions count too.
    /// </typeparam>
    /// <example>
    /// <code>
    /// try
    /// {
    ///     await job.StepAsync("id", ct => store.NextIdAsync("machines", ct));
    /// }
    /// catch (StepFailedException failure) when (failure.IsCausedBy&lt;TimeoutException&gt;())
    /// {
    ///     job.SetResult("too slow");
    /// }
    /// </code>
    /// </example>
    public bool IsCausedBy<TException>()
        where TException : Exception => Causes?.Split(' ').Contains(typeof(TException).Name) == true;

    /// <summary>
    /// Returns the names of the types and base types of an exception and of its inner exceptions, separated by spaces.
    /// </summary>
    internal static string CausesOf(Exception exception)
    {
        const int MaxDepth = 8;
        List<string> names = [];
        Exception? one = exception;
        for (int depth = 0; one is not null && depth < MaxDepth; depth++)
        {
            names.AddRange((one as StepFailedException)?.Causes?.Split(' ') ?? []);
            for (Type type = one.GetType(); type != typeof(object); type = type.BaseType!)
            {
                names.Add(type.Name);
            }

            one = one.InnerException;
        }

        return string.Join(' ', names.Distinct());
    }
}
