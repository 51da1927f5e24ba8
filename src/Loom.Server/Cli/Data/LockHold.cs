using Loom.Platform;
using Loom.Server.Cli.Shell;

namespace Loom.Server.Cli.Data;

/// <summary>
/// Watches whether a lock is still held, and stops the user's command before the lock can pass to another holder.
/// </summary>
/// <remarks>
/// Times are fractions of the lease's TTL, counted from the last confirmed renewal. At 1, another holder can get the
/// lock. So the command is asked to end at <see cref="TerminateAt"/>, and killed at <see cref="KillAt"/> at the latest.
/// </remarks>
/// <param name="used">Returns the fraction of the TTL that has passed.</param>
/// <param name="lost">Returns the reason once the library counts the lock as lost, and null until then.</param>
internal sealed class LockHold(Func<double> used, Func<string?> lost)
{
    private const double TerminateAt = 0.7;

    // The rest of the TTL is a margin for late timers, and for clocks that run at different speeds.
    private const double KillAt = 0.85;

    // Timers stand still while the machine is suspended, so the clock is read this often.
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(5);

    /// <summary>The reason why the lock can no longer be relied on, or null while it is held.</summary>
    public string? Loss => used() >= TerminateAt ? "no member renewed its lease in time" : lost();

    public static LockHold Of(LockHandle handle) => new(() => handle.RenewedLease.Used, () => handle.LostReason);

    /// <summary>Waits until the work that runs under the lock ends, or the lock is lost.</summary>
    /// <returns>The <see cref="Loss"/>, or null if the work ended with the lock held. A loss is reported even if the
    /// work has ended, because the work may have run without the lock.</returns>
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

    /// <summary>
    /// Stops the user's command and its descendants. It sends SIGTERM and waits, as long as the lock's lease leaves
    /// time for that, and then kills those that are left.
    /// </summary>
    /// <returns>False if a process has survived. The lock must then not be released early.</returns>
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

        // Kill repeatedly, because a process may start another one just before it is killed.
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
