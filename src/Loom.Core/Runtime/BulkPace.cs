using System.Diagnostics;

namespace Loom.Core.Runtime;

/// <summary>
/// Makes one piece of bulk work, such as a load or the build of an index, wait between its steps until the slowest
/// healthy replica has caught up (rule P10).
/// </summary>
/// <param name="ask">Asks a replica for how long the work may go on (<c>ILoomStore.AskPaceAsync</c>).</param>
internal sealed class BulkPace(Func<CancellationToken, ValueTask<TimeSpan>> ask)
{
    private TimeSpan allowed;
    private long allowedAt;

    /// <summary>Waits until the next step may be sent.</summary>
    public async ValueTask WaitAsync(CancellationToken ct)
    {
        while (!await TryWaitAsync(ct).ConfigureAwait(false)) { }
    }

    /// <summary>Waits for about half a second at most, and returns whether the next step may be sent.</summary>
    public async ValueTask<bool> TryWaitAsync(CancellationToken ct)
    {
        if (Stopwatch.GetElapsedTime(allowedAt) < allowed)
        {
            return true;
        }

        try
        {
            allowed = await ask(ct).ConfigureAwait(false);
        }
        catch (LoomException error) when (error.IsTransient)
        {
            // No outcome depends on the pace. If the cluster is out of reach, the step itself reports that.
            return true;
        }

        allowedAt = Stopwatch.GetTimestamp();
        return allowed > TimeSpan.Zero;
    }
}
