using DotNext.Threading;

namespace Loom.Store.Jobs;

/// <summary>The jobs that one runner is claiming or running. A job that must run alone gets no other beside it (J4).</summary>
/// <param name="changed">Advances when a full runner has space again, and when the last job has left.</param>
/// <param name="capacity">The most jobs at a time.</param>
internal sealed class WorkerLoad(AsyncStateTracker changed, int capacity)
{
    // Callers enter one at a time, under the worker's turn. They leave from any thread.
    private int used;

    public bool IsIdle => Volatile.Read(ref used) == 0;

    public int Free => capacity - Volatile.Read(ref used);

    public void Enter(bool isAlone) => Interlocked.Add(ref used, Weight(isAlone));

    public void Leave(bool wasAlone)
    {
        int left = Interlocked.Add(ref used, -Weight(wasAlone));
        if (left == 0 || left == capacity - 1)
        {
            changed.TryAdvance();
        }
    }

    private int Weight(bool isAlone) => isAlone ? capacity : 1;
}
