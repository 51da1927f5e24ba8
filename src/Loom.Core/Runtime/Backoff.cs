using System.Diagnostics;

namespace Loom.Core.Runtime;

/// <summary>
/// Exponential backoff for a call that waits for an index. The delays double from 2 ms up to 250 ms, until the timeout
/// is over.
/// </summary>
internal sealed class Backoff(TimeSpan timeout)
{
    private const int MaxMilliseconds = 250;

    private readonly long began = Stopwatch.GetTimestamp();
    private int milliseconds = 1;

    /// <summary>How often this backoff has waited so far.</summary>
    public int Waits { get; private set; }

    /// <summary>Waits before the next retry, twice as long as the last time, up to a maximum.</summary>
    /// <returns>False, without waiting, if the timeout is over.</returns>
    public async ValueTask<bool> WaitAsync(CancellationToken ct)
    {
        if (Stopwatch.GetElapsedTime(began) >= timeout)
        {
            return false;
        }

        Waits++;
        milliseconds = Math.Min(2 * milliseconds, MaxMilliseconds);
        await Task.Delay(milliseconds, ct).ConfigureAwait(false);
        return true;
    }
}
