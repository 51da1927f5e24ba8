namespace Loom.AspNetCore.Admin;

/// <summary>
/// Converts times to and from microseconds since 1970 (UTC), the form in which events and audit records send them.
/// </summary>
internal static class UnixMicros
{
    public static long Of(DateTimeOffset time) =>
        (time - DateTimeOffset.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond;

    /// <summary>
    /// Converts microseconds since 1970 (UTC) into a time. A number out of range gives the nearest valid time.
    /// </summary>
    public static DateTimeOffset ToTime(long micros) =>
        DateTimeOffset.UnixEpoch.AddTicks(
            Math.Clamp(micros, 0, Of(DateTimeOffset.MaxValue)) * TimeSpan.TicksPerMicrosecond
        );
}
