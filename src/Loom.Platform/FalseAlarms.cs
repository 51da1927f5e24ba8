namespace Loom.Platform;

/// <summary>
/// Remembers the silences that a failure detector has wrongly taken for a death. One may be chance. From the second on, a
/// silence like them is no reason to act. Times are ns of one monotonic clock. Not safe for several threads.
/// </summary>
internal sealed class FalseAlarms
{
    /// <summary>Long enough to span the rare pauses of a garbage collector.</summary>
    private const long Memory = 600_000_000_000;

    private readonly (long At, long Silence)[] alarms = new (long, long)[8];

    /// <summary>The shortest alarm makes room. If the oldest did, a run of short ones would lower the bar.</summary>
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

    /// <summary>A quarter more than the second longest silence of the last ten minutes; 0 without two.</summary>
    public long MinSilence(long now)
    {
        (long longest, long second) = (0, 0);
        foreach ((long at, long silence) in alarms)
        {
            if (now - at < Memory)
            {
                (longest, second) = (Math.Max(longest, silence), Math.Max(second, Math.Min(longest, silence)));
            }
        }

        return second + (second / 4);
    }
}
