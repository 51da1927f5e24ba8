namespace Loom.Core.Locks;

/// <summary>
/// A clock that a test moves (Loom.Testing). Such a clock could advance by an hour before the thread of a lease's
/// holder gets to run. So each holder puts a brake on it, and the clock waits for each renewal.
/// </summary>
internal interface IBrakedClock
{
    /// <summary>
    /// Keeps a test's clock from advancing until the returned brake is moved to a later time or disposed of.
    /// </summary>
    IClockBrake Brake();

    /// <summary>
    /// Makes the clock wait before each step until this work is idle. Dispose of the result to end that.
    /// </summary>
    IDisposable Watch(IBackgroundWork work);
}

/// <summary>Work on other threads that a test's clock must not outrun.</summary>
internal interface IBackgroundWork
{
    /// <summary>
    /// Returns the time before which this background work has nothing to do, so that a test's clock may advance to it.
    /// A time in the past means that it is busy, or may be.
    /// </summary>
    /// <param name="withHandlers">Whether the application's handlers count too, and not only Loom's own work.</param>
    ValueTask<DateTimeOffset> IdleUntilAsync(bool withHandlers);
}

/// <summary>
/// Holds a test's clock at a time beyond which it does not move. Dispose of it to release the clock for good.
/// </summary>
internal interface IClockBrake : IDisposable
{
    /// <summary>
    /// Lets the clock advance by <paramref name="delay"/> from now, and no further. An infinite delay sets no limit.
    /// </summary>
    void StopAfter(TimeSpan delay);
}
