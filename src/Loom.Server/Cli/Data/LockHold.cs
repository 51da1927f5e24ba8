using Loom.Platform;
using Loom.Server.Cli.Shell;

namespace Loom.Server.Cli.Data;

/// <summary>
/// Says whether a lock is still held, and stops the command when it is not. Times are shares of the lease's time to
/// live, counted from the last confirmed renewal. The lock can pass to another holder at 1.
/// </summary>
/// <param name="used">Gives that share.</param>
/// <param name="lost">Gives the reason once the library counts the lock as lost.</param>
internal sealed class LockHold(Func<double> used, Func<string?> lost)
{
    private const double TerminateAt = 0.7;

    // The rest is for late timers, and for clocks that run at different speeds.
    private const double KillAt = 0.85;

    // Timers stand still while the machine is suspended, so the clock is read this often.
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(5);

    /// <summary>Why the lock cannot be counted on; null: it is held.</summary>
    public string? Loss => used() >= TerminateAt ? "no member renewed its lease in time" : lost();

    public static LockHold Of(LockHandle handle) => new(() => handle.RenewedLease.Used, () => handle.LostReason);

    /// <summary>Waits until the work ends or the lock is lost.</summary>
    /// <returns>The <see cref="Loss"/>. It wins over work that has ended, which may have run without the lock.</returns>
    public async Task<string?> WaitAsync(Task work)
    {
        while (true)
        {
            bool hasEnded = work.IsCompleted;
            string? loss = Loss;
            if (loss is not null || hasEnded)
            {
                return loss;
            }

            await work.WaitAsync(PollInterval).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Asks the processes to end while there is time for that, and kills what is left.</summary>
    /// <returns>False: a process has survived, so the lock must not be released early.</returns>
    public async Task<bool> StopAsync(ProcessFamily family)
    {
        long began = MonotonicClock.Nanoseconds;
        bool HasTime() => lost() is null && used() < KillAt && MonotonicClock.Since(began) < Grace;

        if (HasTime())
        {
            family.Signal(Signals.Terminate);
        }

        while (HasTime() && family.Lives)
        {
            await Task.Delay(PollInterval);
        }

        // Again and again, because a process may start another one just before it is killed.
        for (began = MonotonicClock.Nanoseconds; MonotonicClock.Since(began) < Grace; )
        {
            family.Signal(Signals.Kill);
            if (!family.Lives)
            {
                return true;
            }

            await Task.Delay(PollInterval / 5);
        }

        return !family.Lives;
    }
}
