namespace Loom.Testing.Clock;

/// <summary>The simulated time, which passes only when the test advances it.</summary>
/// <remarks>
/// <para>A test must be able to pass a month in a moment, with the same result on a slow machine. So an advance jumps
/// from one event to the next, such as a timer, a renewal or the end of a lease. Its cost grows with the number of
/// events, and not with its length.</para>
/// <para>The application's code runs on other threads, and the clock must not outrun it. So the clock moves on only
/// when these three things hold:</para>
/// <list type="bullet">
/// <item>All timers that are due have fired.</item>
/// <item>No <see cref="ClockBrake"/> is due, so each live holder has renewed its lease.</item>
/// <item>The job workers have nothing to do now (<see cref="WatchedWorkers"/>).</item>
/// </list>
/// </remarks>
/// <param name="start">The date at tick 0.</param>
/// <param name="gate">
/// The cluster's lock. It keeps a write from coming between a step of the clock and the same step of the leases.
/// </param>
/// <param name="pass">
/// Lets up to the given number of ticks pass for the leases, expires those that are due, and returns how many ticks
/// have passed.
/// </param>
internal sealed class TestClock(DateTimeOffset start, Lock gate, Func<long, long> pass)
{
    /// <summary>
    /// How long the clock waits, in real time, for a renewal of a lease or for a busy worker. Only a blocked thread
    /// takes so long to renew.
    /// </summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);

    /// <summary>
    /// The limit on all advances together. Leases count nanoseconds in 63 bits, which last for 292 years.
    /// </summary>
    private static readonly TimeSpan Longest = TimeSpan.FromDays(200 * 365);

    private Task advancing = Task.CompletedTask;
    private TaskCompletionSource? released;
    private long promised;
    private long now;

    public Lock Gate => gate;

    /// <summary>
    /// Whether workers drop a job after each step, as if they had died. They learn this through their clock, which is
    /// all that they know of a test.
    /// </summary>
    public bool KillsAfterEachStep { get; set; }

    public bool ReplaysAfterEachStep { get; set; } = true;

    public bool RunsTransactionsTwice { get; set; } = true;

    public AlarmQueue<TestTimer> Timers { get; } = new();

    public AlarmQueue<ClockBrake> Brakes { get; } = new();

    public WatchedWorkers Workers => LazyInitializer.EnsureInitialized(ref field, () => new(this));

    /// <summary>The current simulated time, in ticks since the test's clock started.</summary>
    public long Now => Volatile.Read(ref now);

    public DateTimeOffset UtcNow => start.ToUniversalTime().AddTicks(Now);

    public long After(long ticks) => ticks > long.MaxValue - now ? long.MaxValue : now + ticks;

    /// <summary>
    /// Wakes a call that is advancing the test's clock and waits for a <see cref="ClockBrake"/>, after a brake was
    /// moved or removed. The caller must hold the clock's lock.
    /// </summary>
    public void BrakesChanged()
    {
        released?.SetResult();
        released = null;
    }

    /// <summary>
    /// Moves the clock forward. If <paramref name="runsJobs"/> is true, it also waits for the handlers of jobs at each
    /// step. Concurrent advances run one after the other.
    /// </summary>
    public Task AdvanceAsync(TimeSpan by, bool runsJobs, CancellationToken cancellationToken)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(by, TimeSpan.Zero);
        lock (gate)
        {
            ArgumentOutOfRangeException.ThrowIfGreaterThan(by, Longest - TimeSpan.FromTicks(promised));
            promised += by.Ticks;
            Task before = advancing;

            // Task.Run leaves the test's synchronization context. Without one, code that awaits a timer continues
            // inside that timer's callback.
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
        // When the workers next have work, in ticks. It is null if they must be asked again, because something has
        // happened.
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
