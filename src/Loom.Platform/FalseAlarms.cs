namespace Loom.Platform;

/// <summary>
/// Remembers the silences that a failure detector has wrongly taken for the death of a peer, so that its owner waits
/// longer next time. One false alarm may be chance, and changes nothing. From the second on, a silence of that length
/// is no reason to act.
/// </summary>
/// <remarks>Times are nanoseconds of one monotonic clock. The class is not thread-safe.</remarks>
internal sealed class FalseAlarms
{
    /// <summary>
    /// How long a false alarm is remembered: ten minutes, which spans the rare pauses of a garbage collector.
    /// </summary>
    private const long Memory = 600_000_000_000;

    private readonly (long At, long Silence)[] alarms = new (long, long)[8];

    /// <summary>
    /// Records a false alarm in place of the shortest remembered one. If it replaced the oldest, a series of short
    /// alarms would push out the long ones, and lower <see cref="MinSilence"/>.
    /// </summary>
    public void Add(long now, long silence)
    {
        int shortest = 0;
        for (int i = 0; i < alarms.Length; i++)
        {
            alarms[i] = now - alarms[i].At < Memory ? alarms[i] : (now, 0);
            shortest = alarms[i].Silence < alarms[shortest].Silence ? i : shortest;
        }

        alarms[shortest] = (now, silence);
    }

    /// <summary>
    /// Returns the shortest silence on which the owner should act: 1.25 times the second longest false alarm of the
    /// last ten minutes, or 0 if there were fewer than two.
    /// </summary>
    public long MinSilence(long now)
    {
        long longest = 0;
        long second = 0;
        foreach ((long at, long silence) in alarms)
        {
            if (now - at < Memory)
            {
                long shorter = Math.Min(longest, silence);
                longest = Math.Max(longest, silence);
                second = Math.Max(second, shorter);
            }
        }

        return second + (second / 4);
    }
}
