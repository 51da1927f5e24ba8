namespace Loom.AspNetCore.Etcd;

/// <summary>
/// Ends the streams of clients that asked for a leader (<c>hasleader</c>), once this member has heard none for three
/// election timeouts: their watches would be silent, their leases would run out.
/// One look for all of them, not one each: ten thousand streams would look ten thousand times.
/// </summary>
internal sealed class LeaderLoss : IDisposable
{
    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(250);

    private readonly HeaderSource headers;
    private readonly Timer timer;
    private volatile CancellationTokenSource lost = new();
    private bool isLooking;

    public LeaderLoss(HeaderSource headers)
    {
        this.headers = headers;
        timer = new Timer(_ => Tick());
    }

    /// <summary>
    /// Fires when there is no leader any more. A stream takes it when it begins; with none there it was refused before.
    /// </summary>
    public CancellationToken Take()
    {
        // A node that no stream has asked need not wake up for this.
        if (!Interlocked.Exchange(ref isLooking, true))
        {
            _ = timer.Change(Period, Period);
        }

        return lost.Token;
    }

    public void Dispose() => timer.Dispose();

    private void Tick()
    {
        if (!headers.IsLeaderLost)
        {
            return;
        }

        // A stream that begins from now on belongs to the next loss. The old source has served its purpose when it
        // fires, and holds nothing that would need disposing.
        CancellationTokenSource ended = lost;
        lost = new CancellationTokenSource();

        // Not on the timer's thread: what waits for the token would go on there, one stream after the other.
        _ = ended.CancelAsync();
    }
}
