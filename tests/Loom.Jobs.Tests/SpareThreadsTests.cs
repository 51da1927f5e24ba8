using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Jobs.Tests;

/// <summary>It blocks the real thread pool, so it runs alone.</summary>
[NonParallelizable]
[Category(Tier.Slow)]
internal sealed class SpareThreadsTests
{
    [Test]
    public void A_blocked_pool_gets_a_thread_for_each_handler_until_the_worker_is_idle()
    {
        // By itself, .NET would take minutes to add so many threads.
        int handlers = ThreadPool.ThreadCount + 300;
        ThreadPool.GetMinThreads(out int before, out _);
        using Barrier allRun = new(handlers + 1);
        Task[] blocked =
        [
            .. Enumerable.Range(0, handlers).Select(_ => Task.Run(() => allRun.SignalAndWait(Wait.Timeout))),
        ];

        using (SpareThreads spare = new(handlers))
        {
            spare.Check();
            spare.Check();
            Assert.That(allRun.SignalAndWait(Wait.Timeout));
        }

        Task.WaitAll(blocked);
        ThreadPool.GetMinThreads(out int after, out _);
        Assert.That(after, Is.AtMost(before));
    }
}
