using Loom.Core.Locks;
using AsyncStateTracker = DotNext.Threading.AsyncStateTracker;

namespace Loom.Jobs;

/// <summary>Lets a workflow keep its claim through a short delay, or while it waits for a quick child.</summary>
/// <remarks>
/// To suspend a job, wake it and claim it again takes three writes and a replay. A job that stays needs none of that.
/// It frees its place in the worker meanwhile, so its children can run. It does not stay where a claim counts for
/// something: under a limit, a pause or a timeout.
/// </remarks>
internal static class ShortWait
{
    private static readonly TimeSpan LongestDelay = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan LongestChild = TimeSpan.FromMilliseconds(250);

    /// <summary>A timer may fire this much before its time, which must not look like the end of a child.</summary>
    private static readonly TimeSpan EarlyTimer = TimeSpan.FromMilliseconds(20);

    /// <summary>A claim of this age ends at its next wait, so that the wake keys of its children are deleted.</summary>
    private static readonly TimeSpan LongestClaim = TimeSpan.FromSeconds(30);

    /// <summary>Waits until the workflow has something to do. Returns false if its job must be suspended instead.</summary>
    public static async ValueTask<bool> TryAsync(
        JobContext job,
        OpenCalls open,
        IdleWait idle,
        AsyncStateTracker.Token seen
    )
    {
        HeldJob held = job.Held;
        DateTimeOffset now = held.Store.Time.GetUtcNow();
        bool isDueSoon = open.NextDue <= now + LongestDelay;

        // A job shows the error of a step that waits for its retry only when it is suspended.
        bool isShort =
            (isDueSoon || open.Children > 0) && open.Steps == 0 && now - held.Record.ClaimedAt < LongestClaim;
        if (!isShort || !MayStay(job) || held.Load?.TryBeginWaiting() != true)
        {
            return false;
        }

        DateTimeOffset until = isDueSoon ? open.NextDue!.Value : now + LongestChild;
        await idle.UntilAsync(seen, until, job.WorkerStop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        bool hasPlace = held.Load.EndWaiting();
        return hasPlace && MayStay(job) && (isDueSoon || held.Store.Time.GetUtcNow() < until - EarlyTimer);
    }

    /// <remarks>A test's clock moves only while no job runs, so there each wait suspends the job.</remarks>
    private static bool MayStay(JobContext job) =>
        !job.WorkerStop.IsCancellationRequested
        && job.Held is { Record: { ConcurrencyKey: null, Timeout: null }, Store.Time: not IBrakedClock }
        && job.Held.Worker is { Options.Timeout: null, View: { IsLimited: false, IsPaused: false } };
}
