namespace Loom.Jobs;

// The calls with which a workflow says what races, what fails together, and what cleans up (decision 0105).
public sealed partial class WorkflowContext
{
    /// <summary>
    /// Runs branches of the workflow in parallel until the first has ended, in place of <c>Task.WhenAny</c>. The others
    /// are stopped before this returns or throws, and the steps and children that this interrupts are undone. What has
    /// already returned to a branch stands, and is undone only with the job.
    /// </summary>
    /// <param name="name">Identifies the race in a replay and in the timeline. It may be used several times.</param>
    /// <param name="branches">
    /// At least one function. Each is workflow code, and may make any number of calls. Only the calls that a function
    /// makes itself belong to it: a task that was started before the race keeps running.
    /// </param>
    /// <returns>The winner, which is the same in each replay.</returns>
    /// <exception cref="StepFailedException">The branch that has ended first has failed.</exception>
    /// <exception cref="JobCanceledException">The job was cancelled, or has passed its deadline.</exception>
    /// <example>
    /// <code>
    /// RaceWinner winner = await job.RaceAsync(
    ///     "id",
    ///     () => job.StepAsync("next", ct => store.NextIdAsync("machines", ct)),
    ///     () => job.DelayAsync("limit", TimeSpan.FromMinutes(5)));
    /// </code>
    /// </example>
    public async Task<RaceWinner> RaceAsync(string name, params IEnumerable<Func<Task>> branches)
    {
        ArgumentNullException.ThrowIfNull(branches);
        Func<Task>[] functions = [.. branches];
        ArgumentOutOfRangeException.ThrowIfZero(functions.Length, nameof(branches));
        Task<int> race = replay.Refuse<int>(name) ?? replay.Branches.RaceAsync(Numbered(name), functions);
        return new RaceWinner { Index = await race.ConfigureAwait(false) };
    }

    /// <inheritdoc cref="RaceAsync(string, IEnumerable{Func{Task}})"/>
    public async Task<RaceWinner<T>> RaceAsync<T>(string name, params IEnumerable<Func<Task<T>>> branches)
    {
        ArgumentNullException.ThrowIfNull(branches);
        List<Task<T>> started = [];
        RaceWinner winner = await RaceAsync(name, branches.Select(branch => AddingTo(started, branch)))
            .ConfigureAwait(false);
        return new RaceWinner<T> { Index = winner.Index, Value = await started[winner.Index].ConfigureAwait(false) };
    }

    /// <summary>
    /// Runs a branch of the workflow for each item in parallel, and waits for all. At the first failure it stops the
    /// other branches, undoes the steps and children that this interrupts, and then throws.
    /// <c>Task.WhenAll</c> would let them continue.
    /// </summary>
    /// <param name="name">Identifies the fan-out in a replay and in the timeline. It may be used several times.</param>
    /// <param name="items">The items, which must come in the same order in each replay.</param>
    /// <param name="branch">Workflow code for one item. Put the item's id into the names of its calls.</param>
    /// <param name="maxConcurrency">How many branches may run at once. By default there is no limit.</param>
    /// <returns>The results, in the order of the items.</returns>
    /// <remarks>What the branches have finished is undone only with the job, so it stays if you catch the failure.</remarks>
    /// <exception cref="StepFailedException">A branch has failed.</exception>
    /// <exception cref="JobCanceledException">The job was cancelled, or has passed its deadline.</exception>
    public async Task<TResult[]> FanOutAsync<TItem, TResult>(
        string name,
        IEnumerable<TItem> items,
        Func<TItem, Task<TResult>> branch,
        int maxConcurrency = int.MaxValue
    )
    {
        ArgumentNullException.ThrowIfNull(branch);
        List<Task<TResult>> started = [];
        await FanOut(name, items.Select(item => AddingTo(started, () => branch(item))), maxConcurrency)
            .ConfigureAwait(false);
        return await Task.WhenAll(started).ConfigureAwait(false);
    }

    /// <inheritdoc cref="FanOutAsync{TItem, TResult}" path="/summary|/param|/remarks|/exception"/>
    public Task FanOutAsync<TItem>(
        string name,
        IEnumerable<TItem> items,
        Func<TItem, Task> branch,
        int maxConcurrency = int.MaxValue
    )
    {
        ArgumentNullException.ThrowIfNull(branch);
        return FanOut(name, items.Select<TItem, Func<Task>>(item => () => branch(item)), maxConcurrency);
    }

    /// <summary>Runs different branches in parallel and waits for all, but stops the others at the first failure.</summary>
    /// <inheritdoc cref="FanOutAsync{TItem, TResult}" path="/remarks|/exception"/>
    public Task FanOutAsync(string name, params IEnumerable<Func<Task>> branches) =>
        FanOut(name, branches, int.MaxValue);

    /// <summary>
    /// Runs workflow code to its end, even if the job is cancelled, passes its deadline or loses a race, before or
    /// meanwhile. Use it for the steps in a <c>catch</c> or <c>finally</c> block, such as a refund.
    /// </summary>
    /// <param name="name">Names the clean-up if it fails. It may be used several times.</param>
    /// <param name="cleanUp">Workflow code, which may take steps, wait and call children.</param>
    /// <remarks>
    /// A failed clean-up is treated like a failed undo, and throws nothing. The job is dead, and is kept until you call
    /// <c>RetryAsync</c> or <c>SkipFailedUndoAsync</c>. The workflow then continues. To tolerate a failure, catch it
    /// inside the function. Only <c>TerminateAsync</c> interrupts a clean-up.
    /// </remarks>
    public Task CleanUpAsync(string name, Func<Task> cleanUp)
    {
        ArgumentNullException.ThrowIfNull(cleanUp);
        return replay.Refuse<NoResult?>(name, ignoresStop: true)
            ?? replay.Branches.CleanUpAsync(Numbered(name), cleanUp);
    }

    /// <summary>Returns a function that starts a branch and keeps its task. Branches start in their order.</summary>
    private static Func<Task> AddingTo<T>(List<Task<T>> started, Func<Task<T>> branch) =>
        () =>
        {
            started.Add(branch());
            return started[^1];
        };

    private Task FanOut(string name, IEnumerable<Func<Task>> branches, int maxConcurrency)
    {
        ArgumentNullException.ThrowIfNull(branches);
        ArgumentOutOfRangeException.ThrowIfLessThan(maxConcurrency, 1);
        return replay.Refuse<NoResult?>(name)
            ?? replay.Branches.FanOutAsync(Numbered(name), [.. branches], maxConcurrency);
    }
}
