using Loom.Core.Model;

namespace Loom;

/// <summary>
/// Selects the keys that a range read returns, with all options of etcd's Range. A <see cref="KeyRange"/> converts to a
/// query without options.
/// </summary>
public sealed record RangeQuery
{
    /// <summary>Creates a query for all keys of a range, in their order and at the newest revision.</summary>
    public RangeQuery(KeyRange range) => Range = range;

    /// <summary>The keys to read.</summary>
    public KeyRange Range { get; init; }

    /// <summary>The maximum number of keys to return. The default, 0, returns all.</summary>
    public long Limit { get; init; }

    /// <summary>An earlier revision at which to read the keys. By default the newest one is read.</summary>
    public Revision Revision { get; init; }

    /// <summary>The direction of the sort. By default the keys come in ascending order.</summary>
    public SortOrder SortOrder { get; init; }

    /// <summary>
    /// What to sort by. With a <see cref="Limit"/>, also set <see cref="SortOrder"/>. Otherwise only the first keys are
    /// sorted, one more than the limit, as in etcd.
    /// </summary>
    public SortTarget SortTarget { get; init; }

    /// <summary>Whether to return the keys without their values.</summary>
    public bool KeysOnly { get; init; }

    /// <summary>Whether to return only <see cref="RangeResult.TotalCount"/>, and no keys.</summary>
    public bool CountOnly { get; init; }

    /// <summary>If set, returns only keys that were last written at this revision or later.</summary>
    public Revision MinModRevision { get; init; }

    /// <summary>If set, returns only keys that were last written at this revision or earlier.</summary>
    public Revision MaxModRevision { get; init; }

    /// <summary>If set, returns only keys that were created at this revision or later.</summary>
    public Revision MinCreateRevision { get; init; }

    /// <summary>If set, returns only keys that were created at this revision or earlier.</summary>
    public Revision MaxCreateRevision { get; init; }

    /// <summary>
    /// The maximum memory that the response may take, in bytes. A larger one is refused with
    /// <see cref="LoomErrorCode.ResponseTooLarge"/>, before most of it is read. The default, 0, sets no limit. Inside a
    /// transaction, <see cref="Transaction.MaxBytes"/> applies instead.
    /// </summary>
    public long MaxBytes { get; init; }

    /// <summary>
    /// Whether the store skips counting the keys beyond the limit, for pages in key order. The result then counts only
    /// its own keys, and its HasMore means that there may be more. Without this, each page at an older revision would
    /// walk the rest of the range to count it.
    /// </summary>
    internal bool SkipsCount { get; init; }

    /// <summary>What the range selects. By default, that is keys.</summary>
    internal RangeSource Source { get; init; }

    /// <summary>The step of a query that the store runs on the records of the range, or null to return them as they are.</summary>
    internal ScanRequest? Scan { get; init; }

    /// <summary>Whether the query reads a limited number of keys in their order, so that it can go on behind any of them.</summary>
    internal bool IsPage =>
        this is { Limit: > 0, SortTarget: SortTarget.Key, Source: RangeSource.Keys, Scan: null, CountOnly: false };

    /// <summary>Whether one of the four filters by revision is set.</summary>
    internal bool IsFiltered =>
        (MinModRevision.Number | MaxModRevision.Number | MinCreateRevision.Number | MaxCreateRevision.Number) != 0;

    /// <summary>Converts a range to a query without options.</summary>
    public static implicit operator RangeQuery(KeyRange range) => new(range);
}
