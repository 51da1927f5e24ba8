using System.Globalization;
using Loom.AspNetCore.Admin;
using Loom.Platform;

namespace Loom.Server.Cli.Diagnosis;

/// <summary>The value of <c>--since</c>, and times as the commands with that option write them.</summary>
internal static class SinceOption
{
    public const string Help = "a duration before now, such as 1h, or a time, such as 2026-12-24T18:00:00Z";

    private static readonly string[] Formats = ["yyyy-MM-dd'T'HH:mm:ss.FFFFFFFK", "yyyy-MM-dd'T'HH:mmK", "yyyy-MM-dd"];

    /// <summary>Microseconds since 1970.</summary>
    public static long Parse(string text)
    {
        DateTimeOffset now = TimeProvider.System.GetUtcNow();
        return UnixMicros.Of(now - Age(text, now));
    }

    /// <summary>How long ago that was. A time without a zone is in UTC, like the output.</summary>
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

    /// <summary>RFC 3339 in UTC, to the millisecond.</summary>
    public static string Text(long micros) =>
        UnixMicros.ToTime(micros).ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture);
}
