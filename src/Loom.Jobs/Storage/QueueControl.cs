using System.Globalization;
using System.Text;

namespace Loom.Jobs;

/// <summary>The pause, the concurrency limit and the rate limit of a queue, which hold over all workers.</summary>
/// <remarks>
/// <para>Each setting is one key in <see cref="JobKeys.Control"/>, and its numbers are stored as text.</para>
/// <para>The rate limit is a leaky bucket. Each start of a job moves a stored time ahead by the interval between two
/// starts. No job may start if it would move that time too far ahead of the present.</para>
/// </remarks>
internal sealed record QueueControl
{
    public const string Paused = "paused";
    public const string Limit = "limit";
    public const string Rate = "rate";

    /// <summary>
    /// The name of the key that a worker writes whenever it claims jobs while the queue has a limit. That write makes
    /// the concurrent claims of other workers fail, so that they count again. Its value is the time up to which started
    /// jobs have used up the rate limit (rule J8).
    /// </summary>
    public const string Turn = "turn";

    /// <summary>
    /// How far ahead of the present jobs may use up the queue's rate limit, so that several can start together.
    /// Otherwise each start would need its own round trip, which would cap the rate.
    /// </summary>
    private const long BurstTicks = 100 * TimeSpan.TicksPerMillisecond;

    public bool IsPaused { get; private init; }

    /// <summary>How many jobs of the queue may run at once, or null if there is no limit.</summary>
    public int? MostAtOnce { get; private init; }

    /// <summary>How many jobs of the queue may start in a period, or null if there is no limit.</summary>
    public JobRateLimit? MostInPeriod { get; private init; }

    public bool IsLimited => MostAtOnce is not null || MostInPeriod is not null;

    /// <summary>
    /// The time up to which the jobs that have started have used up the queue's rate limit, in UTC ticks.
    /// </summary>
    public long Reached { get; private init; }

    /// <summary>
    /// The time between the starts of two jobs that the queue's rate limit allows, in ticks, or 0 if it has no rate
    /// limit.
    /// </summary>
    private long Interval => MostInPeriod is { } rate ? Math.Max(1, rate.Period.Ticks / rate.Count) : 0;

    public static byte[] ToBytes(params long[] numbers) =>
        Encoding.ASCII.GetBytes(string.Join(' ', numbers.Select(one => one.ToString(CultureInfo.InvariantCulture))));

    /// <summary>
    /// Returns the queue's pause and limits after a change of the key that stores one of them. A value that is not a
    /// number is read as 1.
    /// </summary>
    /// <param name="name">The name of the key within its folder. An unknown name changes nothing.</param>
    /// <param name="pair">The key with its new value, or null if it was deleted.</param>
    public QueueControl With(string? name, KeyValue? pair)
    {
        string[] texts = pair is null ? [] : Encoding.ASCII.GetString(pair.Value.Span).Split(' ');
        long Number(int place, long max) =>
            long.TryParse(texts.ElementAtOrDefault(place), CultureInfo.InvariantCulture, out long number)
                ? Math.Clamp(number, 1, max)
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

    /// <summary>Returns how many more jobs may start now. The result is zero or negative if none may.</summary>
    /// <param name="running">How many jobs are running on all workers.</param>
    /// <param name="now">The cluster's date.</param>
    /// <param name="next">When the rate limit allows the next start, or null if it allows one now.</param>
    public int Free(int running, DateTimeOffset now, out DateTimeOffset? next)
    {
        long ahead = ReachedAt(now) - now.UtcTicks;
        long allowed = Interval == 0 ? int.MaxValue : (Math.Max(Interval, BurstTicks) - ahead) / Interval;
        next = allowed > 0 ? null : now.AddTicks(ahead + Interval - Math.Max(Interval, BurstTicks));
        return IsPaused ? 0 : (int)Math.Min(allowed, (MostAtOnce ?? int.MaxValue) - running);
    }

    /// <summary>
    /// Returns the time up to which the queue's rate limit is used up when <paramref name="begun"/> more jobs start, as
    /// the bytes to store under <see cref="Turn"/>.
    /// </summary>
    public byte[] TurnAfter(int begun, DateTimeOffset now) => ToBytes(ReachedAt(now) + (begun * Interval));

    /// <summary>
    /// Returns the time up to which started jobs have used up the queue's rate limit, in UTC ticks. It is at least the
    /// present. A stored time that lies too far ahead is ignored, because it comes from a wrong date or from an earlier
    /// rate limit.
    /// </summary>
    private long ReachedAt(DateTimeOffset now) =>
        Reached - now.UtcTicks > Interval + Timetable.Slack.Ticks ? now.UtcTicks : Math.Max(Reached, now.UtcTicks);
}
