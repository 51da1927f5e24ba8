namespace Loom.Store.Reads;

/// <summary>Runs the long reads of this process on half of its cores, so that the rest serves all other calls.</summary>
internal static class LongReads
{
    /// <summary>The max number of long reads that run or wait. One more is refused.</summary>
    private const int MaxReads = 256;

    private static readonly SemaphoreSlim Cores = new(Math.Max(1, Environment.ProcessorCount / 2));
    private static int count;

    /// <summary>Queues a read, which must report its own result and throw nothing.</summary>
    /// <exception cref="LoomException">Overloaded: the queue is full.</exception>
    public static void Post(Action read)
    {
        if (Interlocked.Increment(ref count) > MaxReads)
        {
            Interlocked.Decrement(ref count);
            throw new LoomException(
                LoomErrorCode.Overloaded,
                $"{MaxReads} reads of very many keys are already under way here. Try again after a moment, or read in pages."
            );
        }

        _ = RunAsync(read);
    }

    /// <summary>
    /// Lets the reads that wait for a core go first. A read that may take seconds calls this now and then, on the thread
    /// on which <see cref="Post"/> runs it.
    /// </summary>
    public static void Yield()
    {
        if (Volatile.Read(ref count) > 1)
        {
            Task turn = Cores.WaitAsync();
            Cores.Release();
            turn.GetAwaiter().GetResult();
        }
    }

    private static async Task RunAsync(Action read)
    {
        await Cores.WaitAsync().ConfigureAwait(false);
        try
        {
            await Task
                .Factory.StartNew(read, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default)
                .ConfigureAwait(false);
        }
        finally
        {
            Cores.Release();
            Interlocked.Decrement(ref count);
        }
    }
}
