namespace Loom.Store.Locks;

/// <summary>
/// A clock that a test moves (Loom.Testing). It could pass an hour before a holder's thread gets to run. So each holder
/// has a brake on it, and the clock waits for each renewal.
/// </summary>
internal interface IBrakedClock
{
    /// <summary>The clock stands still until the brake is moved or disposed of.</summary>
    IClockBrake Brake();

    /// <summary>Before each step the clock waits until this work is idle. Dispose of the result to end that.</summary>
    IDisposable Watch(IBackgroundWork work);
}

/// <summary>Work on other threads that a test's clock must not outrun.</summary>
internal interface IBackgroundWork
{
    /// <summary>It has nothing to do before this time. A time that has passed: it is busy, or may be.</summary>
    /// <param name="withHandlers">The user's handlers count too, and not only Loom's own work.</param>
    ValueTask<DateTimeOffset> IdleUntilAsync(bool withHandlers);
}

/// <summary>The time beyond which a test's clock does not move. Dispose of it to let the clock go for good.</summary>
internal interface IClockBrake : IDisposable
{
    /// <summary>Lets the clock move so far from now, and no further. Infinite: without a limit.</summary>
    void StopAfter(TimeSpan delay);
}
