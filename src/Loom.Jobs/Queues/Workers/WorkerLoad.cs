using AsyncStateTracker = DotNext.Threading.AsyncStateTracker;

namespace Loom.Jobs;

/// <summary>
/// Counts the jobs that one worker is claiming, running or ending, to tell how many more it may claim. It is
/// thread-safe.
/// </summary>
/// <remarks>
/// A job whose handler has returned frees its place while its end is being written. Up to <paramref name="capacity"/>
/// jobs may be ending in that way, and further ones count as running.
/// </remarks>
/// <param name="changed">Advances when a full worker has room again, and when the last job has left.</param>
/// <param name="capacity">How many handlers may run at once.</param>
internal sealed class WorkerLoad(AsyncStateTracker changed, int capacity)
{
    private readonly Lock gate = new();
    private int running;
    private int ending;
    private int waiting;

    public bool IsIdle
    {
        get
        {
            lock (gate)
            {
                return running + ending + waiting == 0;
            }
        }
    }

    public int Free
    {
        get
        {
            lock (gate)
            {
                return capacity - running - Math.Max(0, ending - capacity);
            }
        }
    }

    public void Enter(int count) => Add(count, 0);

    public void Leave(int count) => Add(-count, 0);

    /// <summary>
    /// Stops counting a job as running once its handler has returned, and counts it as ending until its outcome is
    /// stored. Call <see cref="LeaveEnded"/> afterwards, in place of <see cref="Leave"/>.
    /// </summary>
    public void BeginEnding() => Add(-1, 1);

    public void LeaveEnded() => Add(0, -1);

    /// <summary>
    /// Frees the place of a workflow that keeps its claim through a short wait. Returns false if as many are waiting as
    /// the worker has places. Otherwise call <see cref="EndWaiting"/> afterwards.
    /// </summary>
    public bool TryBeginWaiting()
    {
        lock (gate)
        {
            if (waiting == capacity)
            {
                return false;
            }

            waiting++;
        }

        Leave(1);
        return true;
    }

    /// <summary>Counts a waiting workflow as running again. Returns false if it has no place, and must leave at once.</summary>
    public bool EndWaiting()
    {
        lock (gate)
        {
            waiting--;
            running++;
            return Free >= 0;
        }
    }

    private void Add(int toRunning, int toEnding)
    {
        bool wakes;
        lock (gate)
        {
            bool wasFull = Free <= 0;
            running += toRunning;
            ending += toEnding;
            wakes = IsIdle || (wasFull && Free > 0);
        }

        if (wakes)
        {
            changed.TryAdvance();
        }
    }
}
