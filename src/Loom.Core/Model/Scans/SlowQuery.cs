namespace Loom.Core.Model;

/// <summary>One run of a query that has read far more records than it has used.</summary>
/// <remarks>It goes into logs, so it has no value of the filter, and no key or value of a record.</remarks>
/// <param name="Form">The query with a question mark for each value, as in <c>Where(x.Email == ?)</c>.</param>
/// <param name="RecordsRead">How many records it has read.</param>
/// <param name="RecordsUsed">How many of those it has returned, skipped, counted or grouped.</param>
internal sealed record SlowQuery(string Form, long RecordsRead, long RecordsUsed)
{
    /// <summary>The max length of a text. A longer one is cut.</summary>
    public const int MaxChars = 1000;

    /// <summary>The index that it has read, or null for the keys.</summary>
    public string? Index { get; init; }

    /// <summary>The <c>AddIndex</c> line that would help, or why an index was passed over. It is null if no index helps.</summary>
    public string? Advice { get; init; }

    /// <summary>
    /// Returns whether a run counts as slow. Below the floor, a scan takes about as long as a round trip. The factor leaves
    /// room for a filter that an index serves only in part.
    /// </summary>
    public static bool IsSlow(long read, long used) => read > 1000 && read > 10 * used;

    /// <summary>Returns a copy whose texts are short and on one line. Any client may have sent them.</summary>
    public SlowQuery Cleaned() => this with { Form = Clean(Form) ?? "", Index = Clean(Index), Advice = Clean(Advice) };

    private static string? Clean(string? text) =>
        text is null
            ? null
            : string.Concat(
                text.Take(MaxChars).Select(one => char.IsControl(one) || char.IsSurrogate(one) ? ' ' : one)
            );
}
