namespace Loom.Core.Subscriptions;

/// <summary>
/// The state and the lag of a subscription, as one replica sees them. It is sent to <c>loom doctor</c> as JSON.
/// </summary>
internal sealed record SubscriptionReport
{
    /// <summary>The lag in seconds at which a subscription is worth a warning.</summary>
    public const int LagsTooLong = 300;

    /// <summary>The map and the subscription, such as <c>orders/sql</c>.</summary>
    public string Name { get; set; } = "";

    /// <summary>
    /// The oldest revision that the subscription still needs, and that compaction should therefore keep.
    /// </summary>
    public long Revision { get; set; }

    public bool HoldsHistory { get; set; }

    /// <summary>The lag up to which its history is held.</summary>
    public TimeSpan MaxLag { get; set; }

    /// <summary>Whether a process runs the subscription now.</summary>
    public bool IsRunning { get; set; }

    public bool IsCopying { get; set; }

    /// <summary>
    /// How long the oldest unhandled change has waited. If no process runs the subscription, it is the time since its
    /// state was last written.
    /// </summary>
    public double LagSeconds { get; set; }

    public string? Error { get; set; }
}

/// <summary>
/// Finds the subscriptions in a replica, for the compaction, the metrics and <c>loom doctor</c>. Its work is bounded.
/// </summary>
internal static class SubscriptionSurvey
{
    /// <summary>
    /// The maximum number of subscriptions that a replica looks at. Further ones, in the order of their names, still
    /// work, but compaction keeps no old revisions for them, and they are not reported.
    /// </summary>
    public const int MaxSubscriptions = 1000;

    /// <summary>Returns a report for each subscription in a replica.</summary>
    /// <param name="first">Reads the first key of a range, or null if it has none.</param>
    /// <param name="now">The cluster's date.</param>
    public static List<SubscriptionReport> Of(Func<KeyRange, KeyValue?> first, DateTimeOffset now)
    {
        List<SubscriptionReport> found = [];
        KeyRange rest = KeyRange.Prefix(SubscriptionKeys.Root);
        string? running = null;

        // A subscription takes two reads: the first key of its election, which sorts first, and its state.
        for (int reads = 0; reads < 2 * MaxSubscriptions && found.Count < MaxSubscriptions; reads++)
        {
            if (first(rest) is not { } pair)
            {
                break;
            }

            string key = System.Text.Encoding.UTF8.GetString(pair.Key.Span)[SubscriptionKeys.Root.Length..];
            rest = rest with { Start = (byte[])[.. pair.Key.Span, 0] };
            if (key.IndexOf(SubscriptionKeys.ElectionSuffix + "/", StringComparison.Ordinal) is >= 0 and int end)
            {
                running = key[..end];
                string election = SubscriptionKeys.Root + running + SubscriptionKeys.ElectionSuffix + "/";
                rest = rest with { Start = KeyRange.Prefix(election).End };
            }
            else if (
                key.EndsWith(SubscriptionKeys.StateSuffix, StringComparison.Ordinal)
                && SubscriptionState.Read(pair.Value) is { } state
            )
            {
                string name = key[..^SubscriptionKeys.StateSuffix.Length];
                found.Add(Report(name, state, name == running, now));
            }
        }

        return found;
    }

    private static SubscriptionReport Report(string name, SubscriptionState state, bool isRunning, DateTimeOffset now)
    {
        DateTimeOffset since = state.BehindSince ?? (isRunning ? now : state.SavedAt);
        return new SubscriptionReport
        {
            Name = name,
            Revision = state.Done.Revision,
            HoldsHistory = state.HoldsHistory(now),
            MaxLag = state.MaxLag,
            IsRunning = isRunning,
            IsCopying = state.Done.CopyReason is not null,
            LagSeconds = Math.Max(0, Math.Floor((now - since).TotalSeconds)),
            Error = state.Error,
        };
    }
}
