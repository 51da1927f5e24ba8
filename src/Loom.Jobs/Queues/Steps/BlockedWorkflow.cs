using System.Diagnostics;

namespace Loom.Jobs;

/// <summary>Notices a workflow that blocks its thread, for example with <c>.Result</c> on one of its calls.</summary>
/// <remarks>
/// The code between two calls takes microseconds. We count our own checks and not the time that has passed, so that a
/// breakpoint or a pause of the whole process does not look like a blocked workflow.
/// </remarks>
internal static class BlockedWorkflow
{
    private const int ChecksBeforeBlocked = 8;
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(1);

    /// <summary>Awaits a task that runs a workflow's code on another thread.</summary>
    /// <param name="work">The task. It must do nothing more once its replay has a fault.</param>
    /// <param name="current">Returns the replay that the task runs now, or null if none is to be watched.</param>
    /// <returns>False if the workflow blocks. Its replay is then stopped, and the task may never end.</returns>
    public static async Task<bool> WatchAsync(Task work, Func<Replay?> current)
    {
        int lastTurn = 0;
        int checks = 0;
        while (!work.IsCompleted)
        {
            await work.WaitAsync(CheckInterval).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            Replay? replay = current();
            int turn = replay?.RunningTurn ?? 0;
            checks = turn != 0 && turn == lastTurn && !Debugger.IsAttached ? checks + 1 : 0;
            lastTurn = turn;
            if (checks >= ChecksBeforeBlocked)
            {
                replay!.Unblock(WorkflowFaults.Blocked(ChecksBeforeBlocked * CheckInterval));

                // If the turn has ended just now, the task may have missed the fault, and still be at work.
                if (replay.RunningTurn == turn)
                {
                    return false;
                }
            }
        }

        await work.ConfigureAwait(false);
        return true;
    }
}
