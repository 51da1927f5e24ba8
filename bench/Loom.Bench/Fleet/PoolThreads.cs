namespace Loom.Bench.Fleet;

/// <summary>Samples the size of this process's thread pool. It has its own thread, because a starved pool runs no timer.</summary>
internal sealed class PoolThreads : IDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(10);
    private readonly ManualResetEventSlim disposed = new();
    private readonly Thread sampler;
    private volatile int peak;

    public PoolThreads()
    {
        peak = Before = ThreadPool.ThreadCount;
        sampler = new Thread(Sample) { IsBackground = true };
        sampler.Start();
    }

    public int Before { get; }

    public int Peak => peak;

    public void Dispose()
    {
        disposed.Set();
        sampler.Join();
        disposed.Dispose();
    }

    private void Sample()
    {
        while (!disposed.Wait(Interval))
        {
            peak = Math.Max(peak, ThreadPool.ThreadCount);
        }
    }
}
