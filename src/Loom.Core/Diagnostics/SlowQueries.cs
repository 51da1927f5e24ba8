using System.Diagnostics.Metrics;
using System.Text;
using Loom.Core.Model;
using Microsoft.Extensions.Logging;

namespace Loom.Core.Diagnostics;

/// <summary>Logs, counts and remembers the slow queries of one replica or client. Safe from any thread.</summary>
/// <remarks>
/// A member keeps nothing between the steps of a query, so only the caller can tell that a query was slow. A client
/// therefore sends each one to its server too, which then has it for its own log, its metrics and the dashboard.
/// </remarks>
internal sealed class SlowQueries(ILogger log, Meter? meter, TimeProvider time)
{
    /// <summary>
    /// The max number of forms that are remembered. A further one replaces a form that has not been logged for a while, or
    /// else is only counted. So this also limits the lines that reach the log in that while.
    /// </summary>
    public const int MaxForms = 100;

    /// <summary>The max number of maps that the metric tells apart. All further ones share one series.</summary>
    private const int MaxMaps = 100;

    /// <summary>The max number of reports on their way to a server. A further one is dropped.</summary>
    private const int MaxSending = 8;

    private static readonly TimeSpan Quiet = TimeSpan.FromMinutes(10);

    private readonly Lock gate = new();
    private readonly Dictionary<(string Map, string Form), SeenSlowQuery> forms = [];
    private readonly HashSet<string> maps = [];
    private readonly Counter<long>? counter = meter?.CreateCounter<long>(
        "loom.store.slow_queries",
        description: "Queries that have read over 1,000 records, and over ten times as many as they have used."
    );
    private int sending;

    /// <summary>Whether a query fails if it lacks an index, however few records it reads. Only a test sets it.</summary>
    public bool RequiresIndexes { get; set; }

    /// <summary>Returns the forms that are remembered.</summary>
    public SeenSlowQuery[] List()
    {
        lock (gate)
        {
            return [.. forms.Values];
        }
    }

    /// <summary>Counts one run, and logs it unless its form was logged in the last ten minutes.</summary>
    public void Note(string map, SlowQuery query)
    {
        query = query.Cleaned();
        bool isDue;
        string series;
        lock (gate)
        {
            isDue = Remember(map, query, time.GetUtcNow());
            series = maps.Contains(map) || (maps.Count < MaxMaps && maps.Add(map)) ? map : "(other)";
        }

        counter?.Add(1, new KeyValuePair<string, object?>("map", series));
        if (isDue)
        {
            log.LogWarning(
                StoreEvents.SlowQuery,
                "A query of the map {Map} has read {RecordsRead} records and used {RecordsUsed}: {Query}. Advice: {Advice}",
                PrintableKey.Escape(Encoding.UTF8.GetBytes(map)),
                query.RecordsRead,
                query.RecordsUsed,
                query.Form,
                query.Advice ?? "No index would help. Add a condition that an index can serve."
            );
        }
    }

    /// <summary>Sends a report to a server, unless too many are on their way.</summary>
    public async Task SendAsync(Func<Task> send)
    {
        try
        {
            if (Interlocked.Increment(ref sending) <= MaxSending)
            {
                await send().ConfigureAwait(false);
            }
        }
        finally
        {
            Interlocked.Decrement(ref sending);
        }
    }

    private static bool IsQuietOver(SeenSlowQuery seen, DateTimeOffset now) =>
        (now - seen.LoggedAt).Duration() >= Quiet;

    /// <summary>Adds a run to its form, and returns whether to log it.</summary>
    private bool Remember(string map, SlowQuery query, DateTimeOffset now)
    {
        SeenSlowQuery? seen = forms.GetValueOrDefault((map, query.Form));
        if (seen is null && forms.Count == MaxForms)
        {
            if (forms.Values.Where(one => IsQuietOver(one, now)).MinBy(one => one.SeenAt) is not { } oldest)
            {
                return false;
            }

            forms.Remove((oldest.Map, oldest.Last.Form));
        }

        bool isDue = seen is null || IsQuietOver(seen, now);
        forms[(map, query.Form)] = new(map, query, (seen?.Runs ?? 0) + 1, now, isDue ? now : seen!.LoggedAt);
        return isDue;
    }
}

/// <summary>What is remembered of one form of a slow query.</summary>
/// <param name="Map">The name of its map.</param>
/// <param name="Last">Its last slow run.</param>
/// <param name="Runs">How many slow runs it has had.</param>
/// <param name="SeenAt">The time of the last one.</param>
/// <param name="LoggedAt">When it was last logged.</param>
internal sealed record SeenSlowQuery(
    string Map,
    SlowQuery Last,
    long Runs,
    DateTimeOffset SeenAt,
    DateTimeOffset LoggedAt
);
