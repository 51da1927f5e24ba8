namespace Loom.AspNetCore.Admin;

/// <summary>Times as events and the audit feed send them: microseconds since 1970, UTC.</summary>
internal static class UnixMicros
{
    public static long Of(DateTimeOffset time) =>
        (time - DateTimeOffset.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond;

    /// <summary>A number that is no time becomes the nearest time.</summary>
    public static DateTimeOffset ToTime(long micros) =>
        DateTimeOffset.UnixEpoch.AddTicks(
            Math.Clamp(micros, 0, Of(DateTimeOffset.MaxValue)) * TimeSpan.TicksPerMicrosecond
        );
}
