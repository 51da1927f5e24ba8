using DotNext.Threading;

namespace Loom.Store.Jobs;

/// <summary>The jobs that one runner is claiming or running. A job that must run alone gets no other beside it (J4).</summary>
/// <param name="changed">Advances when the last job has left.</param>
internal sealed class WorkerLoad(AsyncStateTracker changed)
{
    private const int Alone = -1;

    // Callers enter one at a time, under the worker's turn. They leave from any thread.
    private int jobs;

    public bool IsIdle => Volatile.Read(ref jobs) == 0;

    public bool RunsOneAlone => Volatile.Read(ref jobs) == Alone;

    public void Enter(bool isAlone) => Interlocked.Add(ref jobs, isAlone ? Alone : 1);

    public void Leave(bool wasAlone)
    {
        if (Interlocked.Add(ref jobs, wasAlone ? -Alone : -1) == 0)
        {
            changed.TryAdvance();
        }
    }
}
