namespace Loom.Raft.Consensus.ReadLeases;

/// <summary>
/// Keeps a member from getting another read lease for a while, after writes had to wait too long for it (rule G6). A
/// read lease lets a member serve linearizable reads without asking the leader, so writes must wait for its holder.
/// </summary>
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
