namespace Loom.Raft.Consensus.ReadLeases;

/// <summary>Keeps a member that has delayed writes from getting another read lease for a while (rule G6).</summary>
/// <remarks>
/// The first backoff lasts 10 lease durations, and each further one twice as long, up to 300. It starts at 10 again
/// once the member has gone 300 durations without a backoff.
/// </remarks>
internal sealed class LeaseBackoff
{
    private const int MinDurations = 10;
    private const int MaxDurations = 300;

    private long endsAt = long.MinValue;
    private int durations;

    public bool HasEnded(long now) => now >= endsAt;

    public void Begin(long now, long duration)
    {
        bool startsAnew = now - (MaxDurations * duration) > endsAt;
        durations = startsAnew ? MinDurations : Math.Min(2 * durations, MaxDurations);
        endsAt = now + (durations * duration);
    }
}
