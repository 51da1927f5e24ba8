using AsyncStateTracker = DotNext.Threading.AsyncStateTracker;

namespace Loom.Jobs;

/// <summary>
/// The jobs that one runner is claiming, running or ending. A job that must run alone gets no other beside it (J4).
/// A job whose handler has returned leaves its place while its completion is under way, and as many may be.
/// </summary>
/// <param name="changed">Advances when a full runner has space again, and when the last job has left.</param>
/// <param name="capacity">The most handlers at a time.</param>
internal sealed class WorkerLoad(AsyncStateTracker changed, int capacity)
{
    private readonly Lock gate = new();
    private int running;
    private int ending;

    public bool IsIdle
    {
        get
        {
            lock (gate)
            {
                return running + ending == 0;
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

    public void Enter(bool isAlone) => Add(isAlone ? capacity : 1, 0);

    public void Leave(bool wasAlone) => Add(wasAlone ? -capacity : -1, 0);

    /// <summary>For a job that is not alone. <see cref="LeaveEnded"/> follows, in place of <see cref="Leave"/>.</summary>
    public void BeginEnding() => Add(-1, 1);

    public void LeaveEnded() => Add(0, -1);

    private void Add(int toRunning, int toEnding)
    {
        bool wakes;
        lock (gate)
        {
            bool wasFull = Free <= 0;
            (running, ending) = (running + toRunning, ending + toEnding);
            wakes = IsIdle || (wasFull && Free > 0);
        }

        if (wakes)
        {
            changed.TryAdvance();
        }
    }
}
