using Loom.Store.Locks;

namespace Loom.Testing.Clock;

/// <summary>The next renewal of one holder. The clock does not pass it.</summary>
internal sealed class ClockBrake(TestClock clock, ProcessTime process) : Alarm(process), IClockBrake
{
    private bool disposed;

    public void StopAfter(TimeSpan delay)
    {
        lock (clock.Gate)
        {
            if (disposed || delay == Timeout.InfiniteTimeSpan)
            {
                clock.Brakes.Remove(this);
            }
            else
            {
                // Task.Delay counts whole milliseconds, and the brake must stand where its timer does.
                clock.Brakes.Set(this, clock.After(delay.Ticks - (delay.Ticks % TimeSpan.TicksPerMillisecond)));
            }

            clock.BrakesChanged();
        }
    }

    public void Dispose()
    {
        lock (clock.Gate)
        {
            disposed = true;
            StopAfter(Timeout.InfiniteTimeSpan);
        }
    }
}
