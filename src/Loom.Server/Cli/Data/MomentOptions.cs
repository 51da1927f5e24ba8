using System.CommandLine;
using System.Globalization;
using Loom.Platform;
using Loom.Store.Backups;

namespace Loom.Server.Cli.Data;

/// <summary>Two options that name a point in the history: one by its time, and one by its revision.</summary>
/// <param name="timeName">The name of the time option, with its dashes, such as <c>--at</c>.</param>
/// <param name="revisionName">The name of the revision option, such as <c>--rev</c>.</param>
/// <param name="help">What the point is for, with "{0}" for the word "time" or "revision".</param>
internal sealed class MomentOptions(string timeName, string revisionName, string help)
{
    private const string Examples = "-1h, 14:05 or 2026-12-24T14:05:00Z";

    private static readonly string[] DateFormats =
    [
        "yyyy-MM-dd'T'HH:mm:ss.FFFFFFFK",
        "yyyy-MM-dd'T'HH:mmK",
        "yyyy-MM-dd HH:mm:ss.FFFFFFFK",
        "yyyy-MM-dd HH:mmK",
    ];

    private readonly Option<string?> time = TimeOption(timeName, help);

    private readonly Option<long?> revision = new(revisionName)
    {
        Description = help.Replace("{0}", "revision", StringComparison.Ordinal),
    };

    public Option[] Both => [time, revision];

    public static Option<string?> TimeOption(string name, string help) =>
        new(name)
        {
            HelpName = "time",
            Description = $"{help.Replace("{0}", "time", StringComparison.Ordinal)}: {Examples}",
        };

    /// <summary>
    /// Returns the revision at a time that the user has written. A relative time counts back from the cluster's clock,
    /// and not this machine's.
    /// </summary>
    public static async Task<Revision> RevisionAtAsync(
        ILoomStore store,
        string name,
        string text,
        CancellationToken token
    ) => await store.RevisionAtAsync(Parse(name, text, NowOf(store)), token);

    /// <summary>Formats a time as the commands print it, in UTC.</summary>
    public static string Text(DateTimeOffset time) =>
        time.UtcDateTime.ToString("yyyy-MM-dd'T'HH:mm:ss'Z'", CultureInfo.InvariantCulture);

    /// <summary>Parses a duration before now, a date with a time, or a time of day within the last 24 hours.</summary>
    /// <param name="name">The option's name, for an error message.</param>
    /// <param name="text">What the user has written.</param>
    /// <param name="now">The present, with the offset of the user's zone.</param>
    public static DateTimeOffset Parse(string name, string text, DateTimeOffset now)
    {
        if (GoDuration.Parse(text.TrimStart('-'), longest: now.ToUnixTimeMilliseconds()) is { } age)
        {
            return now - age;
        }

        bool isTimeOfDay = text.IndexOf(':', StringComparison.Ordinal) is 1 or 2;
        string dated = isTimeOfDay ? $"{Text(now)[..11]}{(text[1] == ':' ? "0" : "")}{text}" : text;
        if (
            !DateTimeOffset.TryParseExact(
                dated,
                DateFormats,
                CultureInfo.InvariantCulture,
                DateTimeStyles.AssumeUniversal,
                out DateTimeOffset time
            )
        )
        {
            throw CommandException.Usage($"{name} is '{text}'", $"write a time such as {Examples}");
        }

        // Loom prints UTC, but a person reads local time. Guessing which one is meant could revert the wrong hours.
        bool hasZone = dated.AsSpan(11).ContainsAny('Z', '+', '-');
        if (!hasZone && now.Offset != TimeSpan.Zero)
        {
            throw CommandException.Usage(
                $"{name} is '{text}', which may be in UTC or in this machine's zone",
                $"write {text}Z or {text}{now.ToString("zzz", CultureInfo.InvariantCulture)}"
            );
        }

        return isTimeOfDay ? time.AddDays(Math.Floor((now - time).TotalDays)) : time;
    }

    /// <summary>Returns the point that the user has named in an archive. A relative time counts back from now.</summary>
    public ArchiveTarget ReadTarget(ParseResult parsed)
    {
        ArchiveTarget target = new()
        {
            Time = parsed.GetValue(time) is { } text ? Parse(timeName, text, DateTimeOffset.Now) : null,
            Revision = NumberIn(parsed),
        };
        return target is { Time: not null, Revision: not null }
            ? throw CommandException.Usage($"{timeName} and {revisionName} exclude each other", "leave one out")
            : target;
    }

    /// <summary>Returns the revision that the user has named, or null if neither option is given.</summary>
    public async Task<long?> ReadAsync(ParseResult parsed, CommandSession session) =>
        parsed.GetValue(time) is null
            ? NumberIn(parsed)
            : await session.Client.ReadAsync(store =>
                Read(parsed, store).RevisionInAsync(store, session.CancellationToken)
            );

    /// <summary>Returns the point that the user has named. A relative time counts back from the store's clock.</summary>
    public Moment Read(ParseResult parsed, ILoomStore store)
    {
        long? number = NumberIn(parsed);
        if (parsed.GetValue(time) is not { } text)
        {
            return new Moment(null, number);
        }

        if (number is not null)
        {
            throw CommandException.Usage($"{timeName} and {revisionName} exclude each other", "leave one out");
        }

        return new Moment(Parse(timeName, text, NowOf(store)), null);
    }

    private static DateTimeOffset NowOf(ILoomStore store) =>
        TimeZoneInfo.ConvertTime(store.Time.GetUtcNow(), TimeZoneInfo.Local);

    /// <summary>
    /// Returns the revision that the user has given as a number, or null if that option is not given. As in etcdctl, 0
    /// counts as not given.
    /// </summary>
    private long? NumberIn(ParseResult parsed) =>
        parsed.GetValue(revision) == 0 ? null : OptionValues.Positive(parsed, revision);
}
