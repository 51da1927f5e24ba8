namespace Loom.Store.Reads;

/// <summary>Runs the long reads of this process on half of its cores, so that the rest serves all other calls.</summary>
internal static class LongReads
{
    /// <summary>The max number of long reads that run or wait. One more is refused.</summary>
    private const int MaxReads = 256;

    /// <summary>With more reads than this for each core, a turn takes too long to wait for it often.</summary>
    private const int FewForEachCore = 4;

    private static readonly int CoreCount = Math.Max(1, Environment.ProcessorCount / 2);
    private static readonly SemaphoreSlim Cores = new(CoreCount);
    private static int count;

    [ThreadStatic]
    private static bool hasCore;

    /// <summary>The part of its usual length that one read should have, so that a round of all reads takes no longer under load.</summary>
    public static double FairPart =>
        Math.Min(1, (double)FewForEachCore * CoreCount / Math.Max(1, Volatile.Read(ref count)));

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

    /// <summary>Calls <see cref="Yield"/> if this thread runs a long read, and only a few others wait.</summary>
    public static void YieldToFew()
    {
        if (hasCore && FairPart == 1)
        {
            Yield();
        }
    }

    private static void Run(Action read)
    {
        hasCore = true;
        read();
    }

    private static async Task RunAsync(Action read)
    {
        await Cores.WaitAsync().ConfigureAwait(false);
        try
        {
            await Task
                .Factory.StartNew(
                    () => Run(read),
                    CancellationToken.None,
                    TaskCreationOptions.LongRunning,
                    TaskScheduler.Default
                )
                .ConfigureAwait(false);
        }
        finally
        {
            Cores.Release();
            Interlocked.Decrement(ref count);
        }
    }
}
