namespace Loom.Raft.Consensus.ReadLeases;

/// <summary>
/// G6: a member that has held writes up gets no read lease for ten durations. The wait doubles each time, up to 300
/// durations. It begins at ten again once the member has gone that long without a wait.
/// </summary>
internal sealed class LeaseBackoff
{
    private const int Shortest = 10;
    private const int Longest = 300;

    private long endsAt = long.MinValue;
    private int durations;

    public bool HasEnded(long now) => now >= endsAt;

    public void Begin(long now, long duration)
    {
        durations = now - (Longest * duration) > endsAt ? Shortest : Math.Min(2 * durations, Longest);
        endsAt = now + (durations * duration);
    }
}
