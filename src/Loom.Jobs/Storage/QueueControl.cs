using System.Globalization;
using System.Text;

namespace Loom.Jobs;

/// <summary>What holds for all jobs of a queue. Each setting is one key of <see cref="JobKeys.Control"/>, with numbers as text.</summary>
internal sealed record QueueControl
{
    public const string Paused = "paused";
    public const string Limit = "limit";
    public const string Rate = "rate";

    /// <summary>Under a limit or a rate, each claim writes this key. It holds the time that the rate has reached (J8).</summary>
    public const string Turn = "turn";

    /// <summary>The jobs of so long may begin together. Otherwise a round trip for each would bound the rate.</summary>
    private const long BurstTicks = 100 * TimeSpan.TicksPerMillisecond;

    public bool IsPaused { get; private init; }

    public int? MostAtOnce { get; private init; }

    public JobRateLimit? MostInPeriod { get; private init; }

    public bool IsLimited => MostAtOnce is not null || MostInPeriod is not null;

    private long Reached { get; init; }

    private long Interval => MostInPeriod is { } rate ? Math.Max(1, rate.Period.Ticks / rate.Count) : 0;

    public static byte[] ToBytes(params long[] numbers) =>
        Encoding.ASCII.GetBytes(string.Join(' ', numbers.Select(one => one.ToString(CultureInfo.InvariantCulture))));

    /// <summary>A number that no queue wrote reads as 1.</summary>
    /// <param name="name">Of the key.</param>
    /// <param name="pair">Null: the key was deleted.</param>
    public QueueControl With(string? name, KeyValue? pair)
    {
        string[] texts = pair is null ? [] : Encoding.ASCII.GetString(pair.Value.Span).Split(' ');
        long Number(int place, long most) =>
            long.TryParse(texts.ElementAtOrDefault(place), CultureInfo.InvariantCulture, out long number)
                ? Math.Clamp(number, 1, most)
                : 1;
        return name switch
        {
            Paused => this with { IsPaused = pair is not null },
            Limit => this with { MostAtOnce = pair is null ? null : (int)Number(0, int.MaxValue) },
            Rate => this with
            {
                MostInPeriod = pair is null
                    ? null
                    : new((int)Number(0, int.MaxValue), new(Number(1, JobRecord.LongestWait.Ticks))),
            },
            Turn => this with { Reached = Number(0, long.MaxValue) },
            _ => this,
        };
    }

    /// <summary>How many more jobs may begin.</summary>
    /// <param name="running">On all workers.</param>
    /// <param name="now">The date.</param>
    /// <param name="next">When the rate allows the next one, if it allows none now.</param>
    public int Free(int running, DateTimeOffset now, out DateTimeOffset? next)
    {
        long ahead = ReachedAt(now) - now.UtcTicks;
        long allowed = Interval == 0 ? int.MaxValue : (Math.Max(Interval, BurstTicks) - ahead) / Interval;
        next = allowed > 0 ? null : now.AddTicks(ahead + Interval - Math.Max(Interval, BurstTicks));
        return IsPaused ? 0 : (int)Math.Min(allowed, (MostAtOnce ?? int.MaxValue) - running);
    }

    /// <summary>The value of <see cref="Turn"/> after so many jobs have begun.</summary>
    public byte[] TurnAfter(int begun, DateTimeOffset now) => ToBytes(ReachedAt(now) + (begun * Interval));

    /// <summary>A time that lies too far ahead is of a wrong date, or of an earlier rate.</summary>
    private long ReachedAt(DateTimeOffset now) =>
        Reached - now.UtcTicks > Interval + Timetable.Slack.Ticks ? now.UtcTicks : Math.Max(Reached, now.UtcTicks);
}
