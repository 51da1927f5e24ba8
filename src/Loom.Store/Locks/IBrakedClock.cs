namespace Loom.Store.Locks;

/// <summary>
/// A clock that a test moves (Loom.Testing). It could pass an hour before a holder's thread gets to run. So each holder
/// has a brake on it, and the clock waits for each renewal.
/// </summary>
internal interface IBrakedClock
{
    /// <summary>The clock stands still until the brake is moved or disposed of.</summary>
    IClockBrake Brake();
}

/// <summary>The time beyond which a test's clock does not move. Dispose of it to let the clock go for good.</summary>
internal interface IClockBrake : IDisposable
{
    /// <summary>Lets the clock move so far from now, and no further. Infinite: without a limit.</summary>
    void StopAfter(TimeSpan delay);
}
