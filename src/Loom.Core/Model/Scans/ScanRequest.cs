using System.Text.Json;
using System.Text.Json.Serialization;

namespace Loom.Core.Model;

/// <summary>
/// Asks the store for one step of a query: to evaluate the next few thousand records, and to return only the best rows or
/// the sums of groups (rule X9). It travels as <see cref="RangeQuery.Scan"/>, whose range covers all that the step reads.
/// </summary>
/// <remarks>The store keeps nothing between two steps. So they may go to different members, and a caller may stop at any time.</remarks>
/// <param name="Ranges">The keys of records, or the positions in an index, in the order in which they are read.</param>
/// <param name="Order">The order of the results.</param>
internal sealed record ScanRequest(ScanRange[] Ranges, RowOrder Order)
{
    /// <summary>The max number of <see cref="Ranges"/>.</summary>
    public const int MaxRanges = 2000;

    /// <summary>A step ends when its results take this much memory.</summary>
    public const int StepBytes = 512 << 10;

    /// <summary>The max number of sort keys, of keys of a group, and of aggregates.</summary>
    public const int MaxColumns = 64;

    /// <summary>
    /// The max number of names, values and brackets in the JSON of a request. Two bytes can become an object of 160, so
    /// they are counted before any is made. A list of 10,000 values is a tenth of it, and so are 2,000 terms.
    /// </summary>
    public const int MaxTokens = 100_000;

    /// <summary>The condition that a record must meet, or null.</summary>
    public Term? Filter { get; init; }

    /// <summary>The version of the caller's map. The store returns a record of another version without evaluating it.</summary>
    public int Version { get; init; }

    /// <summary>The max number of rows that the caller wants, including those of <see cref="Skip"/>.</summary>
    public long Limit { get; init; }

    /// <summary>How many of the first rows the caller will drop. The scan may drop them itself, and says so.</summary>
    public long Skip { get; init; }

    /// <summary>Only rows behind this place count, or all if it is null.</summary>
    public RowPlace? After { get; init; }

    /// <summary>Only rows before this place count, because the caller has enough of those. Null means no bound.</summary>
    public RowPlace? Before { get; init; }

    /// <summary>
    /// By how many of the first sort keys the records of each range arrive sorted. One more than there are keys means that
    /// they arrive in the very order of the results.
    /// </summary>
    public int SortedKeys { get; init; }

    /// <summary>Whether one record may have several entries in the ranges, as in an index of a list.</summary>
    public bool HasRepeats { get; init; }

    /// <summary>
    /// Whether the step ends in a long run of records that tie in the <see cref="SortedKeys"/>. The caller then reads the rest
    /// of that run from its other end, where the next sort key is in order.
    /// </summary>
    public bool EndsInTies { get; init; }

    /// <summary>
    /// The members of a record that the caller needs, or null for the whole record. With none, it needs only the places.
    /// The step may return any row as a whole record instead, and a server of version 0.9 always does.
    /// </summary>
    public Term[]? Columns { get; init; }

    /// <summary>
    /// For a query of a transaction, the ids of the records that it has written, which the step leaves out. Otherwise null.
    /// With groups it then returns rows too, which the transaction protects. The step counts only if the response says <see cref="ScanResponse.ServesTransaction"/>.
    /// </summary>
    public byte[][]? Except { get; init; }

    /// <summary>How to group the records, or null for a query that returns rows.</summary>
    public Grouping? Grouping { get; init; }

    /// <summary>The types that may go into a group, or null for all. The store returns a record of any other type.</summary>
    public KnownTypes? KnownTypes { get; init; }

    /// <summary>
    /// Whether the query has run for a while. The store then runs the step off the thread pool, in turn with other long reads.
    /// Otherwise a few reports would keep all threads busy, and each write would wait for one.
    /// </summary>
    public bool IsLong { get; init; }

    /// <summary>Where the step before has ended.</summary>
    public ScanPosition From { get; init; }

    /// <summary>A slow query of this map that a client has just run, for the member's log and dashboard. Mostly null.</summary>
    public SlowQuery? Report { get; init; }

    /// <summary>Parses a request that any caller may have sent. It returns null if that is malformed or too large.</summary>
    public static ScanRequest? Read(ReadOnlySpan<byte> json)
    {
        try
        {
            return HasTooManyTokens(json) ? null : JsonSerializer.Deserialize(json, ScanJson.Default.ScanRequest);
        }
        catch (Exception malformed) when (Evaluator.IsCausedByInput(malformed))
        {
            return null;
        }
    }

    /// <summary>Returns whether the arithmetic of one of the terms can fail.</summary>
    public bool MayFail() =>
        FailingTerms.MayFail(Filter)
        || Order.MayFail()
        || Grouping?.Keys.Concat(Grouping.Aggregates).Any(FailingTerms.MayFail) == true;

    /// <summary>Returns whether the keys of the records are enough for this step, so that it need not read them.</summary>
    public bool NeedsOnlyKeys() =>
        this is { Columns: [], Grouping: null }
        && Filter?.Has(IsRecord) != true
        && !Array.Exists(Order.Keys, static key => key.Term.Has(IsRecord));

    public byte[] Write() => JsonSerializer.SerializeToUtf8Bytes(this, ScanJson.Default.ScanRequest);

    /// <summary>Returns whether the request has all that a scan needs, and reads nothing outside of this range.</summary>
    public bool IsValidWithin(KeyRange allowed) =>
        this is { Ranges.Length: > 0 and <= MaxRanges, Order: not null, Limit: >= 0, Skip: >= 0, SortedKeys: >= 0 }
        && Array.TrueForAll(Ranges, range =>
            range is { Start: not null, End.Length: > 1 } && !range.Keys.IsEmpty() && allowed.Covers(range.Keys)
        )
        && (uint)From.Range < Ranges.Length
        && (From.Last is null || Ranges[From.Range].Keys.Contains(From.Last))
        && (Filter is null || Term.IsComplete(Filter))
        && (Columns is null || (Columns.Length <= MaxColumns && Array.TrueForAll(Columns, IsMember)))
        && Order.IsCompleteWith(After, Before)
        && Except?.Contains(null) != true
        && KnownTypes is null or { Tag: not null, Names.Length: <= MaxRanges }
        && Grouping?.IsComplete() != false;

    private static bool IsRecord(Term term) => term.Kind == TermKind.Record;

    private static bool IsMember(Term term) =>
        Term.IsComplete(term) && term.Kind == TermKind.RequiredMember && IsRecord(term.Operands[0]);

    private static bool HasTooManyTokens(ReadOnlySpan<byte> json)
    {
        // Each token has at least one byte, so a usual request need not be read twice.
        Utf8JsonReader reader = new(json, new JsonReaderOptions { MaxDepth = ScanJson.Default.Options.MaxDepth });
        int tokens = 0;
        while (json.Length > MaxTokens && tokens <= MaxTokens && reader.Read())
        {
            tokens++;
        }

        return tokens > MaxTokens;
    }
}

/// <summary>The keys or positions from a start up to, but not including, an end.</summary>
internal sealed record ScanRange(byte[] Start, byte[] End)
{
    [JsonIgnore]
    public KeyRange Keys => new(Start, End);

    /// <summary>Returns the part of this range that is not below a position. It may be empty.</summary>
    public ScanRange From(byte[] position) =>
        position.AsSpan().SequenceCompareTo(Start) > 0 ? this with { Start = position } : this;

    /// <summary>Returns the part of this range that is below a position. It may be empty.</summary>
    public ScanRange Before(byte[] position) =>
        position.AsSpan().SequenceCompareTo(End) < 0 ? this with { End = position } : this;
}

/// <summary>How far a scan has come.</summary>
/// <param name="Range">The number of ranges that are done.</param>
/// <param name="Last">The last key or position that was read in the next range, or null if none was.</param>
/// <param name="SweptKeys">How many records the next step may read in the order of the disk, or 0. The store derives it from
/// the results of each step, and a caller only passes it on.</param>
internal readonly record struct ScanPosition(int Range, byte[]? Last = null, int SweptKeys = 0);

/// <summary>The groups of a query, and what is computed for each. A total over all records has no keys.</summary>
/// <param name="Keys">The values by which records are grouped.</param>
/// <param name="Aggregates">Terms of a kind such as <see cref="TermKind.Sum"/>, whose list is ignored: they loop over the
/// records of a group.</param>
internal sealed record Grouping(Term[] Keys, Term[] Aggregates)
{
    public bool IsComplete() =>
        this is { Keys.Length: <= ScanRequest.MaxColumns, Aggregates.Length: <= ScanRequest.MaxColumns }
        && Array.TrueForAll(Keys, Term.IsComplete)
        && Array.TrueForAll(Aggregates, one => Term.IsComplete(one) && one.Kind is >= TermKind.Any and <= TermKind.Max);
}

[JsonSourceGenerationOptions(
    RespectNullableAnnotations = true,
    UseStringEnumConverter = true,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault,
    MaxDepth = 256
)]
[JsonSerializable(typeof(ScanRequest))]
[JsonSerializable(typeof(ScanResponse))]
[JsonSerializable(typeof(RowPlace))]
[JsonSerializable(typeof(MatchCondition))]
internal sealed partial class ScanJson : JsonSerializerContext;
