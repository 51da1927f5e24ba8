namespace Loom.Testing.Clock;

/// <summary>
/// The time that a test moves. An advance goes from one event to the next: a timer, a renewal, the end of a lease.
/// So its cost grows with the events, and not with its length.
/// </summary>
/// <param name="start">The time at tick 0.</param>
/// <param name="gate">The cluster's lock: a write must not come between a step of the clock and that of the leases.</param>
/// <param name="pass">
/// Lets at most so many ticks pass for the leases, ends those that are due, and returns how many ticks have passed.
/// </param>
internal sealed class TestClock(DateTimeOffset start, Lock gate, Func<long, long> pass)
{
    /// <summary>Real time in which a holder must have renewed. Only a thread that is blocked takes so long.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);

    /// <summary>Leases count nanoseconds in 63 bits, which are 292 years.</summary>
    private static readonly TimeSpan Longest = TimeSpan.FromDays(200 * 365);

    private Task advancing = Task.CompletedTask;
    private TaskCompletionSource? released;
    private long promised;
    private long now;

    public Lock Gate => gate;

    /// <summary>The workers of jobs learn this through their clock, which is all that they know of a test.</summary>
    public bool KillsAfterEachStep { get; set; }

    public AlarmQueue<TestTimer> Timers { get; } = new();

    public AlarmQueue<ClockBrake> Brakes { get; } = new();

    public WatchedWorkers Workers => LazyInitializer.EnsureInitialized(ref field, () => new(this));

    /// <summary>Ticks since the start.</summary>
    public long Now => Volatile.Read(ref now);

    public DateTimeOffset UtcNow => start.ToUniversalTime().AddTicks(Now);

    public long After(long ticks) => ticks > long.MaxValue - now ? long.MaxValue : now + ticks;

    /// <summary>Wakes an advance that waits for a holder. The caller holds the lock.</summary>
    public void BrakesChanged()
    {
        released?.SetResult();
        released = null;
    }

    /// <summary>Advances that are asked for together run one after the other.</summary>
    public Task AdvanceAsync(TimeSpan by, bool runsJobs, CancellationToken cancellationToken)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(by, TimeSpan.Zero);
        lock (gate)
        {
            ArgumentOutOfRangeException.ThrowIfGreaterThan(by, Longest - TimeSpan.FromTicks(promised));
            promised += by.Ticks;
            Task before = advancing;

            // Without the test's synchronization context, the code behind a timer runs in that timer's callback.
            return advancing = Task.Run(
                async () =>
                {
                    await before.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                    await RunAsync(Now + by.Ticks, runsJobs, cancellationToken).ConfigureAwait(false);
                },
                CancellationToken.None
            );
        }
    }

    private async Task RunAsync(long target, bool runsJobs, CancellationToken cancellationToken)
    {
        // When the workers have work again; null: they must be asked, since something has happened.
        long? work = null;
        while (true)
        {
            cancellationToken.ThrowIfCancellationRequested();
            TestTimer? due = null;
            Task? braked = null;
            bool asks = false;
            lock (gate)
            {
                if (Timers.NextDue <= now)
                {
                    due = Timers.Next;
                }
                else if (Brakes.NextDue <= now)
                {
                    braked = (released ??= new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
                }
                else if (work is null)
                {
                    asks = true;
                }
                else if (now < target)
                {
                    long next = Math.Min(Math.Min(target, work.Value), Math.Min(Timers.NextDue, Brakes.NextDue));
                    Volatile.Write(ref now, now + pass(next - now));
                }
                else
                {
                    return;
                }
            }

            work = asks
                ? (await Workers.SettleAsync(runsJobs, cancellationToken).ConfigureAwait(false) - start).Ticks
                : null;
            due?.FireIfDue();
            if (braked is not null)
            {
                await WaitForHolderAsync(braked, cancellationToken).ConfigureAwait(false);
            }
        }
    }

    private async Task WaitForHolderAsync(Task braked, CancellationToken cancellationToken)
    {
        try
        {
            await braked.WaitAsync(Timeout, cancellationToken).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            throw new TimeoutException(
                $"The clock stopped at {UtcNow:O}: a holder has not renewed its lease for a minute of real time. "
                    + "Look for code that blocks a thread, for example in a callback of Lost."
            );
        }
    }
}
