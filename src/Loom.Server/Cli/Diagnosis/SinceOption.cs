using System.Globalization;
using Loom.AspNetCore.Admin;
using Loom.Platform;

namespace Loom.Server.Cli.Diagnosis;

/// <summary>Parses the value of <c>--since</c>, and formats times for the commands that have this option.</summary>
internal static class SinceOption
{
    public const string Help = "a duration before now, such as 1h, or a time, such as 2026-12-24T18:00:00Z";

    private static readonly string[] Formats = ["yyyy-MM-dd'T'HH:mm:ss.FFFFFFFK", "yyyy-MM-dd'T'HH:mmK", "yyyy-MM-dd"];

    /// <summary>Parses a duration before now or a time, and returns that moment in microseconds since 1970.</summary>
    public static long Parse(string text)
    {
        DateTimeOffset now = TimeProvider.System.GetUtcNow();
        return UnixMicros.Of(now - Age(text, now));
    }

    /// <summary>
    /// Returns how long ago the given duration or time was. A time without a zone is in UTC, like the output.
    /// </summary>
    public static TimeSpan Age(string text, DateTimeOffset now)
    {
        if (GoDuration.Parse(text, longest: now.ToUnixTimeMilliseconds()) is { } duration)
        {
            return duration;
        }

        return DateTimeOffset.TryParseExact(
            text,
            Formats,
            CultureInfo.InvariantCulture,
            DateTimeStyles.AssumeUniversal,
            out DateTimeOffset time
        )
            ? now - time
            : throw CommandException.Usage($"--since is '{text}'", "write " + Help);
    }

    /// <summary>Formats microseconds since 1970 as RFC 3339 in UTC, to the millisecond.</summary>
    public static string Text(long micros) =>
        UnixMicros.ToTime(micros).ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture);
}
