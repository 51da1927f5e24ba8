namespace Loom.Testing.Clock;

/// <summary>A timer of the test's clock. It fires on the thread that moves the clock.</summary>
internal sealed class TestTimer(TestClock clock, ProcessTime process, TimerCallback callback, object? state)
    : DueEvent(process),
        ITimer
{
    /// <summary>
    /// How many calls of the store complete inside one callback. The limit lets the clock continue if the callback
    /// calls the store in an endless loop.
    /// </summary>
    private const int CallsInCallback = 100;

    [ThreadStatic]
    private static int callsLeft;

    private readonly ExecutionContext? context = ExecutionContext.Capture();
    private long period;
    private bool disposed;

    /// <summary>
    /// Returns whether a call of the store must complete on the calling thread, and counts that call. Inside a timer's
    /// callback it must, so that the clock waits for the work that the timer has started.
    /// </summary>
    public static bool KeepsThread() => callsLeft > 0 && callsLeft-- > 0;

    public bool Change(TimeSpan dueTime, TimeSpan period)
    {
        Require(dueTime, nameof(dueTime));
        Require(period, nameof(period));
        lock (clock.Gate)
        {
            if (disposed)
            {
                return false;
            }

            this.period = period.Ticks;
            if (dueTime == Timeout.InfiniteTimeSpan)
            {
                clock.Timers.Remove(this);
                return true;
            }

            clock.Timers.Set(this, clock.After(dueTime.Ticks));
        }

        // A timer that is due now fires without an advance of the clock, as the system's timers do.
        if (dueTime == TimeSpan.Zero)
        {
            _ = ThreadPool.UnsafeQueueUserWorkItem(static timer => timer.FireIfDue(), this, preferLocal: false);
        }

        return true;
    }

    public void FireIfDue()
    {
        lock (clock.Gate)
        {
            if (!clock.Timers.Holds(this) || Due > clock.Now || Process.IsPaused)
            {
                return;
            }

            // The next period counts from now, so all periods that a paused process has missed fire only once.
            if (period > 0)
            {
                clock.Timers.Set(this, clock.After(period));
            }
            else
            {
                clock.Timers.Remove(this);
            }
        }

        Fire();
    }

    public void Dispose()
    {
        lock (clock.Gate)
        {
            disposed = true;
            clock.Timers.Remove(this);
        }
    }

    public ValueTask DisposeAsync()
    {
        Dispose();
        return ValueTask.CompletedTask;
    }

    private void Fire()
    {
        callsLeft = CallsInCallback;
        try
        {
            if (context is null)
            {
                callback(state);
            }
            else
            {
                ExecutionContext.Run(context, callback.Invoke, state);
            }
        }
        finally
        {
            callsLeft = 0;
        }
    }

    private static void Require(TimeSpan time, string name)
    {
        if (time != Timeout.InfiniteTimeSpan)
        {
            ArgumentOutOfRangeException.ThrowIfLessThan(time, TimeSpan.Zero, name);
        }
    }
}
