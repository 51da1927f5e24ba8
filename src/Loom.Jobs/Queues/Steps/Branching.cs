using System.Runtime.ExceptionServices;

namespace Loom.Jobs;

/// <summary>Runs the races, fan-outs and clean-ups of one replay. It is part of the workflow's own code.</summary>
/// <remarks>
/// <para>Which branch ends first follows from the order of the journal's results, so it is the same in each replay.
/// The other branches are then stopped in this order (rule J13):</para>
/// <list type="number">
/// <item>Their open calls are withdrawn, so no wait takes a signal and no step is retried.</item>
/// <item>Their running steps and children end. Otherwise a refund could overtake its payment.</item>
/// <item>Those of them that have an undo are undone, even if they have still succeeded. The workflow has never seen
/// their results. What had returned to it before the stop stands, because its variables may count on it.</item>
/// <item>The open calls throw the cancel, and the branches run their clean-ups. Only a step or a child that has
/// succeeded and has no undo returns its result.</item>
/// </list>
/// <para>The second and the third stage take time, so together they are a call with an entry in the journal, for which
/// <see cref="BranchWork"/> does the work. Branches that have only waited need none.</para>
/// </remarks>
internal sealed class Branching(Replay replay, WorkflowScheduler scheduler)
{
    private static readonly AsyncLocal<(Branching Owner, Branch Branch)?> Entered = new();

    private readonly HashSet<Branch> unfinished = [];

    /// <summary>
    /// A step or a child of a stopped branch whose function still awaits a task from outside, or null if there is none.
    /// The <c>finally</c> blocks of that branch have not run.
    /// </summary>
    public StepCall? LeftBehind =>
        unfinished
            .Where(branch => branch.StopReason is not null)
            .SelectMany(branch => branch.Calls)
            .FirstOrDefault(call => call.HasEffects);

    /// <summary>The branch of the workflow's own method.</summary>
    public Branch Root { get; } = new(null);

    /// <summary>The branch in which the calling code runs.</summary>
    public Branch Current => Entered.Value is { } entered && entered.Owner == this ? entered.Branch : Root;

    /// <summary>Runs functions until the first has ended, stops the others, and returns its index.</summary>
    public async Task<int> RaceAsync(string name, Func<Task>[] functions)
    {
        using Nesting nesting = new(replay, scheduler, Current);
        List<Branch> branches = [];
        int? winner = null;
        Exception? failure = null;
        while (winner is null && branches.Count < functions.Length)
        {
            branches.Add(new Branch(nesting.Caller));
            _ = CompeteAsync(branches.Count - 1);
        }

        await DecisionAsync(nesting, branches, () => winner is not null).ConfigureAwait(true);
        branches.RemoveAt(winner!.Value);
        await StopAsync(name, branches, $"This branch has lost the race '{name}'.").ConfigureAwait(true);
        ThrowIfAny(failure);
        return winner.Value;

        async Task CompeteAsync(int index)
        {
            Exception? thrown = await RunInAsync(branches[index], functions[index]).ConfigureAwait(true);
            if (winner is null)
            {
                winner = index;
                failure = thrown;
            }
        }
    }

    /// <summary>Runs all functions, but stops the others and starts no more as soon as one has failed.</summary>
    public async Task FanOutAsync(string name, Func<Task>[] functions, int maxConcurrency)
    {
        using Nesting nesting = new(replay, scheduler, Current);
        Branch all = new(nesting.Caller);
        int started = 0;
        int ended = 0;
        Exception? failure = null;
        for (int loop = 0; loop < Math.Min(maxConcurrency, functions.Length); loop++)
        {
            _ = RunOneAfterAnotherAsync();
        }

        await DecisionAsync(nesting, [all], () => failure is not null || ended == functions.Length)
            .ConfigureAwait(true);
        if (failure is not null)
        {
            await StopAsync(name, [all], $"Another branch of '{name}' has failed.").ConfigureAwait(true);
        }

        ThrowIfAny(failure);

        async Task RunOneAfterAnotherAsync()
        {
            while (started < functions.Length && failure is null && all.StopReason is null)
            {
                Exception? thrown = await RunInAsync(new Branch(all), functions[started++]).ConfigureAwait(true);
                failure ??= thrown;
                ended++;
            }
        }
    }

    /// <summary>
    /// Runs a function that no stop reaches. If it fails, the returned task ends only when a caller has skipped it.
    /// </summary>
    public async Task CleanUpAsync(string name, Func<Task> function)
    {
        using Nesting nesting = new(replay, scheduler, Current);
        Branch branch = new(nesting.Caller, isCleanUp: true);
        if (await RunInAsync(branch, function).ConfigureAwait(true) is { } failure)
        {
            StepCall failed = new(JobStepKind.CleanUp, name)
            {
                Problem =
                    $"The clean-up '{name}' has failed. A retry repeats its failed step. If you clean up by hand, skip it. {failure.Message}",
                FailedEntry =
                    replay.EntryOf(failure, branch) is { } entry && branch.Calls.Contains(replay.Find(entry)!)
                        ? entry
                        : null,
                FailedBranch = branch,
            };
            await replay.AddAsync<NoResult?>(failed).ConfigureAwait(true);
        }
    }

    /// <summary>Makes all open calls outside of clean-ups throw the cancel. Their work must have ended.</summary>
    public void CancelJob(string reason)
    {
        Root.StopReason = reason;
        Root.IsDrained = true;
        List<StepCall> open = Root.Calls.FindAll(IsToStop);
        open.ForEach(replay.Open.Remove);
        open.ForEach(ThrowCancel);
    }

    private static bool IsToStop(StepCall call) =>
        call is { IsOpen: true, IsBookkeeping: false, Branch.StopReason: not null };

    private static void ThrowIfAny(Exception? failure)
    {
        if (failure is not null)
        {
            ExceptionDispatchInfo.Throw(failure);
        }
    }

    /// <summary>
    /// Runs a function in a branch, and returns its failure or cancel, or null if it has returned. Any other exception
    /// is a bug. It parks the job at once, so that it stops and undoes no other branch.
    /// </summary>
    private async Task<Exception?> RunInAsync(Branch branch, Func<Task> function)
    {
        Entered.Value = (this, branch);
        unfinished.Add(branch);
        try
        {
            await function().ConfigureAwait(true);
            return null;
        }
        // The caller throws the exception again, when the other branches have ended.
        catch (Exception exception)
        {
            replay.StopIfBug(exception, branch);
            return exception;
        }
        finally
        {
            unfinished.Remove(branch);
        }
    }

    /// <summary>
    /// Waits until a race or a fan-out is decided. If its caller is stopped first, this throws the cancel as soon as
    /// the branches have cleaned up.
    /// </summary>
    private async Task DecisionAsync(Nesting nesting, List<Branch> branches, Func<bool> isDecided)
    {
        Branch caller = nesting.Caller;
        await scheduler
            .WhenIdleAnd(() => caller.StopReason is null ? isDecided() : caller.IsDrained)
            .ConfigureAwait(true);
        if (caller.StopReason is not null)
        {
            await CleanUpsAsync(branches).ConfigureAwait(true);
            caller.HasReceivedCancel = true;
            nesting.ThrowsCancel = true;
            throw caller.NewCancel();
        }
    }

    private async Task StopAsync(string name, List<Branch> branches, string reason)
    {
        branches.ForEach(branch => branch.StopReason = reason);
        List<StepCall> open = [.. branches.SelectMany(branch => branch.Calls).Where(IsToStop)];
        open.ForEach(replay.Open.Withdraw);
        if (open.Exists(call => call.HasEffects))
        {
            await replay.AddAsync<NoResult?>(new(JobStepKind.Stop, name) { Targets = open }).ConfigureAwait(true);
        }

        branches.ForEach(branch => branch.IsDrained = true);
        open.ForEach(EndStopped);
        await CleanUpsAsync(branches).ConfigureAwait(true);
    }

    /// <summary>
    /// Waits until stopped branches have cleaned up. It does not wait for their functions to end, because one may
    /// await a task that was started outside of it.
    /// </summary>
    private Task CleanUpsAsync(List<Branch> branches) =>
        scheduler.WhenIdleAnd(() => branches.TrueForAll(branch => branch.Nested == 0));

    /// <summary>
    /// Ends a withdrawn call. If it has succeeded and was not undone, its effect stands, so its branch must learn of it.
    /// </summary>
    private void EndStopped(StepCall call)
    {
        if (call.HasEffects && replay.Entries.Find(call.Key) is { State: JobState.Done } done)
        {
            call.Branch.ResumedAt = replay.Delivered;
            scheduler.Complete(() => call.End(call.Read(done.Result), null));
        }
        else
        {
            ThrowCancel(call);
        }
    }

    private void ThrowCancel(StepCall call)
    {
        call.Branch.HasReceivedCancel |= !call.IsHandler;
        scheduler.Complete(() => call.End(null, call.Branch.NewCancel()));
    }

    /// <summary>Counts a race, a fan-out or a clean-up as running in its caller's branch, until it is disposed of.</summary>
    private sealed class Nesting : IDisposable
    {
        private readonly Replay replay;
        private readonly bool wasStopped;

        public Nesting(Replay replay, WorkflowScheduler scheduler, Branch caller)
        {
            this.replay = replay;
            Caller = caller;
            wasStopped = caller.StopReason is not null;
            caller.CountNested(1);
            scheduler.EnterContext();
        }

        public Branch Caller { get; }

        /// <summary>Whether the caller receives the cancel from this call.</summary>
        public bool ThrowsCancel { get; set; }

        public void Dispose()
        {
            Caller.CountNested(-1);
            if (!wasStopped && !ThrowsCancel && Caller.StopReason is not null)
            {
                Caller.ResumedAt = replay.Delivered;
            }

            WorkflowScheduler.LeaveContext();
        }
    }
}
