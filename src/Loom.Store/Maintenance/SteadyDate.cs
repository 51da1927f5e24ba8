namespace Loom.Store.Maintenance;

/// <summary>
/// Keeps a brief jump of the agreed date from ending leases early (rule T9). It continues the date from before the jump by
/// the monotonic clock, and adopts the new date only after ten minutes. Any thread may call it.
/// </summary>
internal sealed class SteadyDate
{
    private const long ToleranceMilliseconds = 1000;
    private const long AdoptMilliseconds = 10 * 60 * 1000;

    private readonly Lock gate = new();
    private long? offset;
    private long? differsSince;

    /// <summary>
    /// Returns the earliest and the latest date that it may be now. They differ only after a jump, and are 0 if the agreed
    /// date is unknown.
    /// </summary>
    /// <param name="now">The monotonic time, in milliseconds.</param>
    /// <param name="agreed">The agreed date in milliseconds since 1970, or 0 if it is unknown.</param>
    public (long Earliest, long Latest) Read(long now, long agreed)
    {
        if (agreed == 0)
        {
            return (0, 0);
        }

        lock (gate)
        {
            long continued = (now + offset) ?? agreed;
            if (Math.Abs(agreed - continued) <= ToleranceMilliseconds || now - differsSince >= AdoptMilliseconds)
            {
                offset = agreed - now;
                differsSince = null;
                return (agreed, agreed);
            }

            differsSince ??= now;
            return (Math.Min(agreed, continued), Math.Max(agreed, continued));
        }
    }
}
