using System.Diagnostics;

namespace Loom.Store.Records;

/// <summary>The pauses of a call that waits for an index: from 2 ms up to 250 ms, until its timeout is over.</summary>
internal sealed class Backoff(TimeSpan timeout)
{
    private const int MaxMilliseconds = 250;

    private readonly long began = Stopwatch.GetTimestamp();
    private int milliseconds = 1;

    /// <summary>How often it has waited.</summary>
    public int Waits { get; private set; }

    /// <returns>False if the timeout is over. It has not waited then.</returns>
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
