using System.Diagnostics;
using Loom.Core.Locks;

namespace Loom.Testing.Clock;

/// <summary>
/// The job workers that use a test's clock. They run on other threads, so the clock waits until they are idle before it
/// moves on.
/// </summary>
internal sealed class WatchedWorkers(TestClock clock)
{
    private volatile Watched[] all = [];

    public IDisposable Add(ProcessTime process, IBackgroundWork work)
    {
        Watched added = new(this, process, work);
        lock (clock.Gate)
        {
            all = [.. all, added];
        }

        return added;
    }

    /// <summary>
    /// Waits until no worker has anything to do now, and returns the earliest time at which one will have work again.
    /// </summary>
    public async Task<DateTimeOffset> SettleAsync(bool withHandlers, CancellationToken cancellationToken)
    {
        // One worker may create work for another just after that one was asked. So if there are several, two rounds in
        // a row must find them all idle.
        long began = Stopwatch.GetTimestamp();
        for (int round = 0, quiet = 0; ; round++)
        {
            Watched[] running = Array.FindAll(all, one => !one.Process.IsPaused);
            DateTimeOffset first = DateTimeOffset.MaxValue;
            foreach (Watched one in running)
            {
                DateTimeOffset until = await one.IdleUntilAsync(withHandlers).ConfigureAwait(false);
                first = until < first ? until : first;
            }

            quiet = first > clock.UtcNow ? quiet + 1 : 0;
            if (quiet >= Math.Clamp(running.Length, 1, 2))
            {
                return first;
            }

            if (Stopwatch.GetElapsedTime(began) > TestClock.Timeout)
            {
                throw new TimeoutException(
                    $"The clock stopped at {clock.UtcNow:O}: a worker of jobs was busy for a minute of real time. "
                        + "Look for a handler that blocks, waits for the test's clock, or is retried without a delay."
                );
            }

            await (round < 20 ? Task.CompletedTask : Task.Delay(1, cancellationToken)).ConfigureAwait(
                ConfigureAwaitOptions.ForceYielding
            );
        }
    }

    private void Remove(Watched gone)
    {
        lock (clock.Gate)
        {
            all = Array.FindAll(all, one => one != gone);
        }
    }

    private sealed class Watched(WatchedWorkers owner, ProcessTime process, IBackgroundWork work) : IDisposable
    {
        public ProcessTime Process => process;

        /// <summary>
        /// Asks the worker, unless its process is paused meanwhile. The answer may need a write, which would then wait
        /// for the end of the pause.
        /// </summary>
        public async Task<DateTimeOffset> IdleUntilAsync(bool withHandlers)
        {
            Task paused = process.Paused;
            Task<DateTimeOffset> answer = work.IdleUntilAsync(withHandlers).AsTask();
            await Task.WhenAny(answer, paused).ConfigureAwait(false);
            return answer.IsCompleted ? await answer.ConfigureAwait(false) : DateTimeOffset.MinValue;
        }

        public void Dispose() => owner.Remove(this);
    }
}
