namespace Loom;

/// <summary>A range query with every option of etcd's Range; semantics as in late etcd 3.5.</summary>
/// <param name="Range">The keys.</param>
public sealed record RangeQuery(KeyRange Range)
{
    /// <summary>At most this many pairs; ≤ 0: no limit.</summary>
    public long Limit { get; init; }

    /// <summary>At this revision; ≤ 0: the newest.</summary>
    public Revision Revision { get; init; }

    /// <summary>Order. Default: key order.</summary>
    public SortOrder SortOrder { get; init; }

    /// <summary>What to sort by.</summary>
    public SortTarget SortTarget { get; init; }

    /// <summary>Leave values empty.</summary>
    public bool KeysOnly { get; init; }

    /// <summary>Only the count.</summary>
    public bool CountOnly { get; init; }

    /// <summary>Only pairs with a mod revision ≥ this; 0: no filter.</summary>
    public Revision MinModRevision { get; init; }

    /// <summary>Only pairs with a mod revision ≤ this; 0: no filter.</summary>
    public Revision MaxModRevision { get; init; }

    /// <summary>Only pairs with a create revision ≥ this; 0: no filter.</summary>
    public Revision MinCreateRevision { get; init; }

    /// <summary>Only pairs with a create revision ≤ this; 0: no filter.</summary>
    public Revision MaxCreateRevision { get; init; }

    /// <summary>
    /// Refuse, with <see cref="LoomErrorCode.ResponseTooLarge"/>, a response that takes more memory than so many bytes; 0: read
    /// whatever it is. Most of it is not read then. Only for a query of its own:
    /// in a transaction <see cref="Transaction.MaxBytes"/> counts.
    /// </summary>
    public long MaxBytes { get; init; }

    /// <summary>
    /// For pages in key order: the result counts only its own pairs, and its More means that there may be more. At an
    /// older revision each page would walk the rest of the range to count it.
    /// </summary>
    internal bool SkipsCount { get; init; }

    /// <summary>One of the four filters by revision is set.</summary>
    internal bool IsFiltered =>
        (MinModRevision.Number | MaxModRevision.Number | MinCreateRevision.Number | MaxCreateRevision.Number) != 0;

    /// <summary>A range is a query without options.</summary>
    public static implicit operator RangeQuery(KeyRange range) => new(range);
}
