using System.Globalization;

namespace Loom.EntityFrameworkCore;

/// <summary>Which writes of other servers a query must see. The default value is <see cref="Latest"/>.</summary>
/// <remarks>
/// A query always reads one consistent state, which has all earlier writes of its own server. Transactions,
/// <c>SaveChanges</c>, <c>ExecuteUpdate</c> and <c>ExecuteDelete</c> ignore this setting, and work on the latest rows.
/// </remarks>
public readonly record struct QueryFreshness
{
    private const string TagStart = "Loom freshness: ";

    private QueryFreshness(ReadConsistency consistency, bool waitsOnce = false)
    {
        Consistency = consistency;
        WaitsOnce = waitsOnce;
    }

    /// <summary>
    /// Sees every write that was acknowledged before the query. On a follower, that takes a round trip to the leader, or
    /// none with read leases.
    /// </summary>
    public static QueryFreshness Latest => default;

    /// <summary>
    /// Sees every write that was acknowledged before the context's first such query. Only that query waits for a read
    /// barrier, so a request with its own context takes one round trip.
    /// </summary>
    public static QueryFreshness OncePerContext => new(ReadConsistency.Linearizable, waitsOnce: true);

    /// <summary>Reads what this replica has. It never waits, and its result can be of any age during an outage.</summary>
    public static QueryFreshness Local => new(ReadConsistency.Local);

    internal ReadConsistency Consistency { get; }

    internal bool WaitsOnce { get; }

    /// <summary>The tag in which a query carries this value to its plan.</summary>
    internal string Tag => TagStart + ToString();

    /// <summary>
    /// Sees every write that was acknowledged more than <paramref name="maxAge"/> before the query. It waits only if the
    /// replica might be older, and then fails as <see cref="Latest"/> does if the cluster has no leader.
    /// </summary>
    /// <param name="maxAge">Zero or more. Below two round trips to the leader, many queries wait for it.</param>
    /// <exception cref="ArgumentOutOfRangeException">The age is negative.</exception>
    public static QueryFreshness Bounded(TimeSpan maxAge) => new(ReadConsistency.Bounded(maxAge));

    /// <summary>Returns the name of this value, or the max age of a bounded one.</summary>
    public override string ToString() =>
        Consistency.MaxAge?.ToString("c", CultureInfo.InvariantCulture)
        ?? (
            WaitsOnce ? nameof(OncePerContext)
            : Consistency.IsLocal ? nameof(Local)
            : nameof(Latest)
        );

    /// <summary>Returns what the tags of a query ask for, or null. Of several values, the strictest holds.</summary>
    internal static QueryFreshness? OfTags(IEnumerable<string> tags) =>
        tags.Where(tag => tag.StartsWith(TagStart, StringComparison.Ordinal))
            .Select(tag => (QueryFreshness?)Parse(tag[TagStart.Length..]))
            .MinBy(one => (one == Local, one!.Value.Consistency.MaxAge, one.Value.WaitsOnce));

    private static QueryFreshness Parse(string text) =>
        text == nameof(Local) ? Local
        : text == nameof(OncePerContext) ? OncePerContext
        : TimeSpan.TryParseExact(text, "c", CultureInfo.InvariantCulture, out TimeSpan age) ? Bounded(age)
        : Latest;
}
