namespace Loom.Store.Replica;

/// <summary>Says how far a store is with opening, for the log, the probes and errors. Safe from any thread.</summary>
internal sealed class OpenProgress
{
    private readonly TaskCompletionSource slow = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile Func<string> describe = static () => "It opens its files";

    /// <summary>A sentence about the current step.</summary>
    public string Text => $"The store is not open yet. {describe()}.";

    /// <summary>Completes as soon as it is known that the opening will take long.</summary>
    public Task FoundSlow => slow.Task;

    /// <summary>Starts the next step.</summary>
    /// <param name="step">Returns a sentence without its period. Any thread may call it.</param>
    public void Begin(Func<string> step) => describe = step;

    public void NoteSlow() => slow.TrySetResult();
}
