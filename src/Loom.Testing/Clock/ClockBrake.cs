using Loom.Core.Locks;

namespace Loom.Testing.Clock;

/// <summary>
/// A time that the test's clock must not pass until its owner moves or removes it. The holder of a lease sets it to its
/// next renewal, so that it does not lose the lease only because its thread is late.
/// </summary>
internal sealed class ClockBrake(TestClock clock, ProcessTime process) : DueEvent(process), IClockBrake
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
                // Task.Delay counts whole milliseconds, and the brake must be due at the same time as the owner's
                // timer.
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
