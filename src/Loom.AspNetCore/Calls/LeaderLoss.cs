namespace Loom.AspNetCore.Calls;

/// <summary>
/// Ends the streams of clients that require a leader (<c>hasleader</c>), once this member has heard none for three
/// election timeouts. Otherwise their watches would stay silent, and their leases would expire. One timer checks for
/// all streams, so that ten thousand streams do not make ten thousand checks.
/// </summary>
internal sealed class LeaderLoss : IDisposable
{
    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(250);

    private readonly MemberFacts member;
    private readonly Timer timer;
    private volatile CancellationTokenSource lost = new();
    private bool isLooking;

    public LeaderLoss(MemberFacts member)
    {
        this.member = member;
        timer = new Timer(_ => Tick());
    }

    /// <summary>
    /// Returns a token that is cancelled when this member has lost its leader. A streaming call that requires a leader
    /// takes the token when it starts. If there is no leader at that moment, the call was refused before.
    /// </summary>
    public CancellationToken Take()
    {
        // The timer starts with the first such stream, so that a node without any need not wake up.
        if (!Interlocked.Exchange(ref isLooking, true))
        {
            _ = timer.Change(Period, Period);
        }

        return lost.Token;
    }

    public void Dispose() => timer.Dispose();

    private void Tick()
    {
        if (!member.IsLeaderLost)
        {
            return;
        }

        // A stream that starts from now on waits for the next loss. The old source is done once it is cancelled, and
        // holds nothing that needs disposing.
        CancellationTokenSource ended = lost;
        lost = new CancellationTokenSource();

        // Cancel asynchronously. Otherwise all streams would continue on the timer's thread, one after the other.
        _ = ended.CancelAsync();
    }
}
